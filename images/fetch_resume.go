package images

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"
)

const (
	// resumeTries limits the attempts to resume that gain less than resumeGain bytes.
	resumeTries = 5
	resumeGain  = 1 << 20
)

// resuming is a response body that resumes where it broke off.
type resuming struct {
	f         *Fetcher
	client    *http.Client
	req       *http.Request // for the final URL, after redirects
	body      io.ReadCloser
	at, total uint64 // total is 0 when the server does not say
	version   string // of the file, for If-Range
	known     bool   // the digest is checked: the bytes cannot be of two versions
	tries     int
	gained    uint64 // since tries was 0
}

func newResuming(f *Fetcher, client *http.Client, resp *http.Response, known bool) *resuming {
	r := &resuming{f: f, client: client, req: resp.Request, body: resp.Body, total: uint64(max(resp.ContentLength, 0)), known: known}
	// A weak tag does not promise the same bytes (RFC 9110 §13.1.5).
	if r.version = resp.Header.Get("ETag"); r.version == "" || strings.HasPrefix(r.version, "W/") {
		r.version = resp.Header.Get("Last-Modified")
	}
	return r
}

// Read reads on, over as many connections as it takes.
func (r *resuming) Read(p []byte) (int, error) {
	for {
		n, err := r.body.Read(p)
		r.at += uint64(n)
		if r.gained += uint64(n); r.gained >= resumeGain {
			r.tries, r.gained = 0, 0
		}
		if n > 0 || err == nil || err == io.EOF {
			if err != io.EOF {
				err = nil // the next Read hits the error again
			}
			return n, err
		}
		if err := r.resume(err); err != nil {
			return 0, err
		}
	}
}

// Close ends the transfer.
func (r *resuming) Close() error { return r.body.Close() }

// resume asks for the rest; cause is why the answer ended before the file did.
func (r *resuming) resume(cause error) error {
	ctx := r.req.Context()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if r.version == "" && !r.known {
		return r.brokeOff(cause, "the server does not report the file's version, so the download cannot be resumed")
	}
	for r.tries < resumeTries {
		wait := time.Second << r.tries
		r.tries++
		if err := r.f.pause(ctx, wait); err != nil {
			return err
		}
		req := r.req.Clone(ctx)
		req.Header.Set("Range", fmt.Sprintf("bytes=%d-", r.at))
		if r.version != "" {
			req.Header.Set("If-Range", r.version)
		}
		resp, err := do(r.client, req)
		if err != nil {
			cause = err
			continue
		}
		start, total, ok := rest(resp.Header.Get("Content-Range"))
		if resp.StatusCode == http.StatusPartialContent && ok && start == r.at && (total == r.total || total == 0 || r.total == 0) {
			r.body.Close()
			r.body = resp.Body
			return nil
		}
		resp.Body.Close()
		status := &statusError{req.URL.Host, resp.StatusCode}
		switch code := resp.StatusCode; {
		case status.isTemporary():
			cause = status
		case code >= 400 && code != http.StatusRequestedRangeNotSatisfiable: // as for a link that has expired
			return r.brokeOff(cause, "resuming failed because "+status.Error())
		default:
			return r.brokeOff(cause, "the server does not support range requests, or the file changed")
		}
	}
	return r.brokeOff(cause, "resuming failed several times")
}

func (r *resuming) brokeOff(cause error, why string) error {
	of := ""
	if r.total > 0 {
		of = fmt.Sprintf(" of %d", r.total)
	}
	return fmt.Errorf("the download from %s was interrupted after %d%s bytes (%w); %s; start the import again", r.req.URL.Host, r.at, of, cause, why)
}

// rest parses the offset and total length of a Content-Range (RFC 9110 §14.4); ok is false if it
// is invalid.
func rest(contentRange string) (start, total uint64, ok bool) {
	span, whole, ok := strings.Cut(strings.TrimPrefix(contentRange, "bytes "), "/")
	first, _, dash := strings.Cut(span, "-")
	start, err := strconv.ParseUint(first, 10, 64)
	if !ok || !dash || err != nil {
		return 0, 0, false
	}
	if whole != "*" {
		if total, err = strconv.ParseUint(whole, 10, 64); err != nil {
			return 0, 0, false
		}
	}
	return start, total, true
}
