package netbox_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit/netboxmock"
	"github.com/lpmos/lpmos/ui/hostlist"
	"github.com/lpmos/lpmos/ui/hostlist/netbox"
)

func serve(t testing.TB, h http.Handler) string {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return server.URL
}

func fetch(t testing.TB, address, token, filters string) (*hostlist.NetBoxList, error) {
	t.Helper()
	c, err := netbox.NewClient(address, token, nil)
	if err != nil {
		t.Fatal(err)
	}
	query, err := url.ParseQuery(filters)
	if err != nil {
		t.Fatal(err)
	}
	return c.Fetch(t.Context(), query)
}

func newMock(version string) *netboxmock.Server {
	return &netboxmock.Server{Version: version, Devices: netboxmock.Servers(12), MaxPageSize: 5}
}

func TestVersionsAndTokensGiveTheSameList(t *testing.T) {
	t.Parallel()
	var first []byte
	for _, c := range []struct{ version, token, path string }{
		{"4.0", netboxmock.TokenV1, "/netbox"},
		{"4.6", "Token " + netboxmock.TokenV1 + "\n", "/netbox/"},
		{"4.6", netboxmock.TokenV2 + "\r\n", "/netbox/api"},
		{"4.6", "Bearer " + netboxmock.TokenV2, "/netbox/api/"},
	} {
		list, err := fetch(t, serve(t, http.StripPrefix("/netbox", newMock(c.version)))+c.path, c.token, "role=server")
		if err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
		if first == nil {
			first = list.Bytes()
		}
		if len(list.Devices) != 12 || !bytes.Equal(list.Bytes(), first) {
			t.Errorf("%+v:\ngot  %s\nwant %s", c, list.Bytes(), first)
		}
	}
}

func TestFilters(t *testing.T) {
	t.Parallel()
	mock := newMock("4.6")
	mock.Devices[3].Status = "planned"
	address := serve(t, mock)
	for filters, want := range map[string]int{"role=server": 12, "has_primary_ip=true": 12, "status=planned&site=hall-2": 1,
		"name=web-00001&name=web-00002": 2} {
		list, err := fetch(t, address, netboxmock.TokenV1, filters)
		if err != nil || len(list.Devices) != want {
			t.Errorf("%s: got %v, want %d devices", filters, err, want)
		}
	}
	for filters, want := range map[string]string{"rol=server": "rol", "status=planned&rack=R1": "rack", "limit=1": "limit",
		"has_primary_ip=yes": "has_primary_ip", "is_server=true": "is_server"} {
		_, err := fetch(t, address, netboxmock.TokenV1, filters)
		if ignored, ok := errors.AsType[*netbox.IgnoredFilterError](err); !ok || ignored.Name != want {
			t.Errorf("%s: got %v, want %s to be refused", filters, err, want)
		}
	}
	for _, filters := range []string{"role=sever", "name=none"} {
		if _, err := fetch(t, address, netboxmock.TokenV1, filters); err == nil {
			t.Errorf("%s: got no error", filters)
		}
	}
}

func TestAnyFailedRequestFailsTheFetch(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]func(http.ResponseWriter){
		"error":      func(w http.ResponseWriter) { http.Error(w, "", http.StatusBadGateway) },
		"login page": func(w http.ResponseWriter) { _, _ = io.WriteString(w, "<html>") },
		"no results": func(w http.ResponseWriter) { _, _ = io.WriteString(w, `{"count": 12}`) },
		"cut off": func(w http.ResponseWriter) {
			w.Header().Set("Content-Length", "999")
			_, _ = io.WriteString(w, `{"count": 0, "results": []}`)
		},
	} {
		for failing, hasFailed := 1, true; hasFailed; failing++ {
			mock, requests := &netboxmock.Server{Devices: netboxmock.Servers(3), MaxPageSize: 8}, 0
			hasFailed = false
			mock.Before = func(w http.ResponseWriter, _ *http.Request) bool {
				requests++
				if requests == failing {
					hasFailed = true
					fail(w)
				}
				return requests == failing
			}
			server := httptest.NewServer(mock)
			_, err := fetch(t, server.URL, netboxmock.TokenV1, "role=server")
			server.Close()
			if (err != nil) != hasFailed {
				t.Errorf("%s in request %d of %d: got the error %v", name, failing, requests, err)
			}
		}
	}
}

func TestPagesMustFitTogether(t *testing.T) {
	t.Parallel()
	extra := netboxmock.Servers(13)[12]
	for name, change := range map[string]func(*netboxmock.Server, *http.Request){
		"a deletion": func(s *netboxmock.Server, _ *http.Request) { s.Devices = s.Devices[1:] },
		"a deletion and an addition": func(s *netboxmock.Server, _ *http.Request) {
			s.Devices = slices.Concat(s.Devices[1:], []netboxmock.Device{extra})
		},
		"the first page again": func(_ *netboxmock.Server, r *http.Request) {
			r.URL.RawQuery = strings.Replace(r.URL.RawQuery, "offset=", "ignored=", 1)
		},
	} {
		mock := newMock("4.6")
		mock.Before = func(_ http.ResponseWriter, r *http.Request) bool {
			if r.URL.Path == "/api/dcim/devices/" && r.URL.Query().Get("offset") == "4" {
				change(mock, r)
			}
			return false
		}
		if _, err := fetch(t, serve(t, mock), netboxmock.TokenV1, "role=server"); !errors.Is(err, netbox.ErrChanged) {
			t.Errorf("%s: got %v, want ErrChanged", name, err)
		}
	}
}

func TestRateLimit(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		retryAfter       string
		refusals, wanted int
		isOK             bool
	}{
		{"0", 4, 4, true},
		{time.Now().UTC().Format(http.TimeFormat), 1, 1, true},
		{"0", 99, 5, false},
		{"3600", 99, 1, false},
	} {
		mock, refused := newMock("4.6"), 0
		mock.Before = func(w http.ResponseWriter, _ *http.Request) bool {
			if refused == c.refusals {
				return false
			}
			refused++
			w.Header().Set("Retry-After", c.retryAfter)
			w.WriteHeader(http.StatusTooManyRequests)
			return true
		}
		server := httptest.NewServer(mock)
		_, err := fetch(t, server.URL, netboxmock.TokenV1, "role=server")
		server.Close()
		if (err == nil) != c.isOK || refused != c.wanted {
			t.Errorf("%+v: got %v after %d refusals", c, err, refused)
		}
	}
}

func TestTheTokenStaysWithNetBox(t *testing.T) {
	t.Parallel()
	other := serve(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the redirect was followed") }))
	_, secret, _ := strings.Cut(netboxmock.TokenV2, ".")
	for name, handler := range map[string]http.HandlerFunc{
		"redirect": func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, other+"/"+secret, http.StatusFound) },
		"echo": func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(http.StatusForbidden)
			_, _ = fmt.Fprintf(w, `{"detail": %q}`, r.Header.Get("Authorization"))
		},
	} {
		_, err := fetch(t, serve(t, handler), netboxmock.TokenV2, "role=server")
		if err == nil || strings.Contains(err.Error(), secret) {
			t.Errorf("%s: got the error %v, want one without the token", name, err)
		}
	}
	for _, c := range [][2]string{
		{"http://netbox.example", secret}, {"netbox.example", secret}, {"https://me:" + secret + "@netbox.example", secret},
		{"https://netbox.example/?role=server", secret}, {"https://netbox.example", ""}, {"https://netbox.example", secret + "\nmore"},
	} {
		_, err := netbox.NewClient(c[0], c[1], nil)
		if err == nil || strings.Contains(err.Error(), secret) {
			t.Errorf("%q: got the error %v, want one without the token", c, err)
		}
	}
}

func TestPrivateCA(t *testing.T) {
	t.Parallel()
	server := httptest.NewUnstartedServer(newMock("4.6"))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	_, err := fetch(t, server.URL, netboxmock.TokenV2, "role=server")
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); !ok {
		t.Errorf("got %v, want an untrusted certificate", err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate())
	c, err := netbox.NewClient(server.URL, netboxmock.TokenV2, roots)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Fetch(t.Context(), url.Values{"role": {"server"}}); err != nil {
		t.Error(err)
	}
}
