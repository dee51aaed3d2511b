package ui

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/auth"
)

var testProxy = Proxy{Public: &url.URL{Scheme: "https", Host: "lpmos.example.org"}, Trusted: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/30")}}

func TestOnlyATrustedProxyIsBelieved(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	for _, c := range []struct {
		peer, forwarded, audited string
		secure                   bool
	}{
		{"10.0.0.1", "192.0.2.7", "192.0.2.7", true},
		{"10.0.0.1", "203.0.113.1, 192.0.2.7:4711, 10.0.0.2", "192.0.2.7", true},
		{"10.0.0.1", "[2001:db8::7]:4711", "2001:db8::7", true},
		{"10.0.0.1", "192.0.2.7, socket", "10.0.0.1", true},
		{"10.0.0.9", "192.0.2.7", "10.0.0.9", false},
	} {
		h := newHouse(t, func(cfg *Config) { cfg.Proxy = testProxy })
		through := []string{"From", c.peer + ":1", "X-Forwarded-For", c.forwarded, "X-Forwarded-Proto", "https"}
		res := h.ask("POST", "/api/v1/session", login("anna", password), through...)
		audit := text(t, h.ask("GET", "/api/v1/audit", "", append(through, "Cookie", cookiesOf(res))...))
		if res.Cookies()[0].Secure != c.secure || !strings.Contains(audit, `"`+c.audited+`"`) {
			t.Errorf("%+v: cookie %v, audit %s", c, res.Cookies(), audit)
		}
	}
}

func TestAProxyThatIsSetUpWronglyIsToldWhatToSet(t *testing.T) {
	t.Parallel()
	h := newHouse(t, func(cfg *Config) { cfg.Proxy = testProxy })
	usual := []string{"Host", "lpmos.example.org", "From", "10.0.0.1:1", "X-Forwarded-Proto", "https", "Origin", "https://lpmos.example.org", "Sec-Fetch-Site", "same-origin"}
	usual = append(usual, "Cookie", h.session("anna")+"; "+cookiesOf(h.ask("POST", "/api/v1/session", login("anna", password), usual...)))
	for _, c := range []struct {
		path, header, value string
		status              int
		says                string
	}{
		{"/ws/why", "Host", "127.0.0.1:8080", 204, ""},
		{"/ws/why", "Origin", "https://lpmos.example.org:443", 204, ""},
		{"/ws/why", "From", "10.0.0.9:1", 403, "add 10.0.0.9 to trusted_proxies"},
		{"/api/v1/sso/start", "From", "10.0.0.9:1", 403, "public_url"},
		{"/ws/why", "X-Forwarded-Proto", "", 403, "must send X-Forwarded-Proto"},
		{"/ws/why", "X-Forwarded-Proto", "https, http", 426, "in the clear"},
		{"/ws/why", "Origin", "https://lpmos.example.org:8443", 403, "public_url is https://lpmos.example.org;"},
		{"/ws/why", "Host", "rebound.example.net", 421, "add the hostname to hosts"},
	} {
		res := h.ask("POST", c.path, "{}", append(usual, c.header, c.value)...)
		said := text(t, res)
		if res.StatusCode != c.status || !strings.Contains(said, c.says) {
			t.Errorf("%+v: %d %s", c, res.StatusCode, said)
		}
	}
}

func TestANamedNodeAnswersAtItsOwnAddress(t *testing.T) {
	t.Parallel()
	_, u := newUI(t, func(cfg *Config) { cfg.Hosts = []string{"lpmos.example.org"} })
	arrived := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.IPv4(10, 0, 0, 5), Port: 8080})
	for host, want := range map[string]int{"10.0.0.5": 200, "10.0.0.6": 421} {
		w := httptest.NewRecorder()
		u.ServeHTTP(w, httptest.NewRequestWithContext(arrived, "GET", "https://"+host+":8080/", nil))
		if w.Code != want {
			t.Errorf("%s: %d", host, w.Code)
		}
	}
}

func FuzzAClientCannotChooseItsAddress(f *testing.F) {
	f.Add("10.0.0.2, [::1]:80,,")
	f.Fuzz(func(t *testing.T, sent string) {
		r := &http.Request{RemoteAddr: "10.0.0.1:1", Header: http.Header{"X-Forwarded-For": {sent + ", 192.0.2.7"}, "X-Forwarded-Proto": {sent, "http"}}}
		r = testProxy.unwrap(r)
		if auth.AddressOf(r) != "192.0.2.7" || auth.Encrypted(r) {
			t.Errorf("it is taken for %s at %s", r.RemoteAddr, auth.Origin(r))
		}
	})
}
