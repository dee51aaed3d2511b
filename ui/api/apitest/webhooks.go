package apitest

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// webhooks connects to nothing. It refuses loopback, and hosts whose names begin with "down" answer 503.
type webhooks struct{}

func (webhooks) Seal(url string) ([]byte, string) { return []byte(url + " whsec_key"), "whsec_key" }

func (webhooks) SealWith(url, secret string) ([]byte, error) {
	if !strings.HasPrefix(secret, "whsec_") {
		return nil, errors.New("a webhook's secret begins with whsec_")
	}
	return []byte(url + " " + secret), nil
}

func (webhooks) Open(sealed []byte) (url, secret string) {
	url, secret, _ = strings.Cut(string(sealed), " ")
	return url, secret
}

func (webhooks) Refuses(_ context.Context, u *url.URL) error {
	if u.Hostname() == "127.0.0.1" {
		return errors.New("127.0.0.1 is the node itself, which is refused unless fetch_from allows it")
	}
	return nil
}

func (h webhooks) Test(ctx context.Context, w *fleet.Webhook, _ string) (int, error) {
	if strings.HasPrefix(w.Host, "down") {
		return http.StatusServiceUnavailable, errors.New("it answered 503 Service Unavailable")
	}
	if err := h.Refuses(ctx, &url.URL{Host: w.Host}); err != nil {
		return 0, err
	}
	return http.StatusNoContent, nil
}
