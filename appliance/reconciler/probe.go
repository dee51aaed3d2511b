package reconciler

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/lpmos/lpmos/ui/api/types"
)

const probeTime = 5 * time.Second

// Target is a machine whose new system is to answer.
type Target struct{ Name, Address string }

// Prober asks new systems whether they are ready.
type Prober struct {
	// Elsewhere carries the requests for URLs that name a host, and decides which addresses may be dialled.
	Elsewhere http.RoundTripper
	// Dial connects to the machine itself. If it is nil, this host dials.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Probe returns nil if the port takes a connection, or the URL answers with a status of 2xx. Its error is shown
// to viewers, so it holds nothing of the URL or the answer but the status.
func (p Prober) Probe(ctx context.Context, ready string, target Target) error {
	check, err := types.ParseReady(ready, target.Name, target.Address)
	if err != nil {
		return errors.New("the machine has no valid name or IP address to use in the URL")
	}
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	dial := p.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	if check.URL.Scheme == "tcp" {
		conn, err := dial(ctx, "tcp", check.URL.Host)
		if err != nil {
			return err
		}
		return conn.Close()
	}
	transport := p.Elsewhere
	if check.AtMachine { // which has only just made its certificate, and is sent nothing
		transport = &http.Transport{DialContext: dial, DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, check.URL.String(), nil)
	if err != nil {
		return errors.New("invalid request URL")
	}
	resp, err := transport.RoundTrip(req)
	if refused, ok := errors.AsType[*net.OpError](err); ok {
		return refused
	}
	if err != nil {
		return errors.New("no valid HTTP response")
	}
	_ = resp.Body.Close()
	if resp.StatusCode/100 != 2 {
		return fmt.Errorf("the server returned %d %s", resp.StatusCode, http.StatusText(resp.StatusCode))
	}
	return nil
}
