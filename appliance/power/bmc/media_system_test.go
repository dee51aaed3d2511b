//go:build system

package bmc

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"testing"
)

// recordChanges puts a proxy before the BMC, which notes every request that changes something.
func (r *rig) recordChanges(t *testing.T) <-chan string {
	changes := make(chan string, 100)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: r.target.addrPort(Redfish).String()})
	proxy.Transport = &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body)
		req.Body = io.NopCloser(bytes.NewReader(body))
		fields := map[string]any{} // so no body counts as an empty one
		_ = json.Unmarshal(body, &fields)
		if req.Method != http.MethodGet && !strings.Contains(req.URL.Path, "Session") {
			changes <- fmt.Sprint(req.Method, " ", req.URL.Path, " ", fields)
		}
		proxy.ServeHTTP(w, req)
	}))
	t.Cleanup(server.Close)
	r.target.Port = server.Listener.Addr().(*net.TCPAddr).Port
	return changes
}

//tier:no-qemu
func TestSushySendsWhatWeSendForAMedium(t *testing.T) {
	for _, quirk := range []string{"", "media-image-only", "media-by-patch"} {
		r, address := mediaRig(t, "media-at-manager "+quirk) // Debian's sushy looks only there
		changes := r.recordChanges(t)
		sent := func() (all []string) {
			r.expect(t, "a.iso")
			for len(changes) > 0 {
				all = append(all, <-changes)
			}
			must(t, r.PowerOff())
			r.expect(t, "off")
			return all
		}
		program(t, fmt.Sprintf("/usr/bin/python3 testdata/sushy_client.py https://%s admin %s", r.target.addrPort(Redfish), testPassword), nil)(address("a"))
		theirs, d, ctx := sent(), r.open(t).(*redfishDriver), t.Context()
		must(t, errors.Join(d.Insert(ctx, address("a")), d.BootMediumOnce(ctx), d.Power(ctx, On), d.Eject(ctx)))
		if ours := sent(); len(ours) != 4 || !slices.Equal(ours, theirs) {
			t.Errorf("with %q we send\n%s\nand sushy\n%s", quirk, strings.Join(ours, "\n"), strings.Join(theirs, "\n"))
		}
	}
}
