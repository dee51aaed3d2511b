package images

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"time"
)

const (
	// firstTries limits the first request of a download. The pauses add up to half a minute.
	firstTries = 6
	// buildTries is for a server that takes the request and stays silent. Talos' Image Factory builds a missing image
	// before it responds, and allows itself 20 minutes.
	buildTries    = 20
	maxRetryPause = time.Minute
)

// Retrying returns a Fetcher that repeats a first request after a timeout, 429 or 5xx, and tells onRetry each time. It is
// for imports: somebody who only lists versions would rather hear of a failure at once. With nil, it repeats nothing.
func (f *Fetcher) Retrying(onRetry func(notice string)) *Fetcher {
	retrying := *f
	retrying.onRetry = onRetry
	return &retrying
}

// getFile returns a response with status 200.
func (f *Fetcher) getFile(ctx context.Context, client *http.Client, rawURL string) (*http.Response, error) {
	for try := 1; ; try++ {
		pause := time.Second << min(try-1, 4)
		resp, err := get(ctx, client, rawURL)
		if err == nil && resp.StatusCode == http.StatusOK {
			return resp, nil
		}
		if err == nil {
			_ = resp.Body.Close()
			err = &statusError{resp.Request.URL.Host, resp.StatusCode}
			seconds, _ := strconv.ParseUint(resp.Header.Get("Retry-After"), 10, 32) // a date gets the usual pause
			pause = min(max(pause, time.Duration(seconds)*time.Second), maxRetryPause)
		}
		tries := triesAfter(err)
		if f.onRetry == nil || try >= tries || ctx.Err() != nil {
			return nil, err
		}
		f.onRetry(fmt.Sprintf("%v; trying again in %s (attempt %d of %d)", err, pause, try+1, tries))
		if err := f.pause(ctx, pause); err != nil {
			return nil, err
		}
	}
}

// triesAfter returns how often a request that fails in this way is made.
func triesAfter(err error) int {
	if status, ok := errors.AsType[*statusError](err); ok && status.isTemporary() {
		return firstTries
	}
	netErr, ok := errors.AsType[net.Error](err)
	if !ok || !netErr.Timeout() {
		return 1
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op != "read" {
		return 2 // a firewall or a lost route is more likely than a busy server, and each try takes a minute
	}
	return buildTries
}

func (e *statusError) isTemporary() bool {
	return e.code >= http.StatusInternalServerError || e.code == http.StatusTooManyRequests
}
