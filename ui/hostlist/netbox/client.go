// Package netbox reads devices from the REST API of NetBox 4. It sends only GET requests, and only to the URL that it
// is given. Package hostlist decides what the responses mean.
package netbox

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

const (
	requestTimeout = 2 * time.Minute
	maxResponse    = 16 << 20 // 16 KiB for each object of a page
	maxAttempts    = 5        // of a request that is rate limited
	maxRetryWait   = time.Minute
)

// tokenText also matches the header value that NetBox shows for a new token.
var tokenText = lazyregexp.New(`^(?:(?:Token|Bearer) +)?([!-~]+)$`)

// Client reads from one NetBox. It is not safe for concurrent use.
type Client struct {
	api   *url.URL
	token string
	http  *http.Client
	body  bytes.Buffer // of the latest response
}

// NewClient returns a client for the NetBox at address. If roots is nil, it trusts the system's CAs.
func NewClient(address, token string, roots *x509.CertPool) (*Client, error) {
	base, err := url.Parse(address)
	if err != nil || base.Host == "" || (base.Scheme != "https" && base.Scheme != "http") {
		return nil, errors.New("invalid NetBox URL; use the form https://netbox.example")
	}
	if base.User != nil || base.RawQuery != "" {
		return nil, errors.New("the NetBox URL has credentials or a query; remove them, and use --token-file and --filter")
	}
	ip, _ := netip.ParseAddr(base.Hostname()) // a hostname gives the zero address
	if base.Scheme == "http" && !ip.IsLoopback() && base.Hostname() != "localhost" {
		return nil, errors.New("http:// would send the NetBox token unencrypted; use https://, or an SSH tunnel to localhost")
	}
	match := tokenText.FindStringSubmatch(strings.TrimSpace(token))
	if match == nil {
		return nil, errors.New("the token file must contain one NetBox API token and nothing else")
	}
	prefix := strings.TrimSuffix(strings.TrimRight(base.Path, "/"), "/api")
	return &Client{
		api:   &url.URL{Scheme: base.Scheme, Host: base.Host, Path: prefix + "/api/"},
		token: match[1],
		http: &http.Client{
			Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{RootCAs: roots}},
			Timeout:       requestTimeout,
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}, nil
}

// page is one response to a request for a list. Its "next" link is not used, because a proxy can falsify it.
type page[T any] struct {
	Count   *int
	Results results[T]
}

var errPageTooLong = fmt.Errorf("the response has more than the %d objects that were requested", pageSize)

// results stops decoding at the page size, because an object takes a hundred times more memory than its shortest JSON.
type results[T any] []T

func (r *results[T]) UnmarshalJSON(data []byte) error {
	decoder := json.NewDecoder(bytes.NewReader(data))
	if first, err := decoder.Token(); err != nil || first != json.Delim('[') {
		return errors.New("not a list")
	}
	*r = results[T]{}
	for decoder.More() {
		if len(*r) == pageSize {
			return errPageTooLong
		}
		var object T
		if err := decoder.Decode(&object); err != nil {
			return err
		}
		*r = append(*r, object)
	}
	return nil
}

func getPage[T any](ctx context.Context, c *Client, path string, query url.Values) (p page[T], err error) {
	if err := c.get(ctx, path, query); err != nil {
		return p, err
	}
	err = json.Unmarshal(c.body.Bytes(), &p)
	if errors.Is(err, errPageTooLong) {
		return p, fmt.Errorf("%s: %w; check the URL, and any proxy in front of NetBox", c.api.JoinPath(path), errPageTooLong)
	}
	if err != nil || p.Count == nil || p.Results == nil {
		return p, fmt.Errorf("%s: the response is not a list of NetBox 4; check the URL, and that no login page is in front of the API",
			c.api.JoinPath(path))
	}
	return p, nil
}

// statusError is a response other than 200.
type statusError struct {
	status     int
	detail     string
	retryAfter string
}

func (e *statusError) Error() string {
	return strings.TrimSpace(fmt.Sprintf("HTTP %d %s %s", e.status, http.StatusText(e.status), e.detail))
}

// get reads a response into c.body, and retries while NetBox or its proxy limits the request rate.
func (c *Client) get(ctx context.Context, path string, query url.Values) error {
	for attempt := 1; ; attempt++ {
		err := c.getOnce(ctx, path, query)
		if err == nil {
			return nil
		}
		err = fmt.Errorf("%s: %w", c.api.JoinPath(path), err)
		refusal, ok := errors.AsType[*statusError](err)
		if !ok || refusal.status != http.StatusTooManyRequests {
			return err
		}
		wait := retryWait(refusal.retryAfter, attempt)
		if attempt == maxAttempts || wait > maxRetryWait {
			return fmt.Errorf("%w; try again later", err)
		}
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func retryWait(retryAfter string, attempt int) time.Duration {
	if seconds, err := strconv.ParseUint(retryAfter, 10, 32); err == nil {
		return time.Duration(seconds) * time.Second
	}
	if at, err := http.ParseTime(retryAfter); err == nil {
		return time.Until(at)
	}
	return time.Second << attempt
}

func (c *Client) getOnce(ctx context.Context, path string, query url.Values) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.api.JoinPath(path).String()+"?"+query.Encode(), nil)
	if err != nil {
		return err
	}
	scheme := "Token "
	if strings.HasPrefix(c.token, "nbt_") {
		scheme = "Bearer "
	}
	req.Header.Set("Authorization", scheme+c.token)
	req.Header.Set("Accept", "application/json")
	res, err := c.http.Do(req)
	if err != nil {
		return errors.Unwrap(err) // without the long URL
	}
	defer func() { _ = res.Body.Close() }()
	c.body.Reset()
	_, err = c.body.ReadFrom(http.MaxBytesReader(nil, res.Body, maxResponse))
	if _, isTooLarge := errors.AsType[*http.MaxBytesError](err); isTooLarge {
		return fmt.Errorf("the response is larger than %d MiB; lower MAX_PAGE_SIZE in NetBox's configuration", maxResponse>>20)
	}
	if err != nil {
		return fmt.Errorf("cannot read the response: %w", err)
	}
	if res.StatusCode != http.StatusOK {
		return &statusError{res.StatusCode, c.explain(res, c.body.Bytes()), res.Header.Get("Retry-After")}
	}
	return nil
}

// explain returns NetBox's own message for an error response, and what to do about it.
func (c *Client) explain(res *http.Response, body []byte) (detail string) {
	if json.Valid(body) {
		detail = c.quote(string(body))
	}
	switch {
	case res.Header.Get("Location") != "":
		location, _, _ := strings.Cut(res.Header.Get("Location"), "?")
		return "to " + c.quote(location) + "; redirects are not followed, so specify NetBox's own URL"
	case res.StatusCode == http.StatusUnauthorized, res.StatusCode == http.StatusForbidden:
		return detail + "; check that the token is valid and may view devices, interfaces and IP addresses"
	case res.StatusCode == http.StatusNotFound:
		return detail + "; specify the URL of NetBox's home page"
	}
	return detail
}

// quote shortens a server's text for a message. An error page may repeat the request's token.
func (c *Client) quote(text string) string {
	for part := range strings.SplitSeq(c.token, ".") {
		if part != "" {
			text = strings.ReplaceAll(text, part, "TOKEN")
		}
	}
	return fmt.Sprintf("%.300s", strings.Join(strings.Fields(text), " "))
}
