package provider

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// These only judge addresses, and dial none.
func TestWhichAddressesMayBeUsed(t *testing.T) {
	for issuer, good := range map[string]bool{
		"https://id.example.com/realms/acme": true, "https://10.0.0.5:8443/": true, "http://localhost:3000": true, "http://[::1]:3000": true,
		"http://id.example.com": false, "id.example.com": false, "https://a:b@id.example.com": false, "https://id.example.com?x": false,
		"https://id.example.com/.well-known/openid-configuration": false, "https://169.254.0.1": false, "": false,
	} {
		if err := CheckIssuer(issuer); (err == nil) != good {
			t.Errorf("issuer %q: %v", issuer, err)
		}
	}
	for endpoint, good := range map[string]bool{
		"https://login.example.net/auth": true, "http://id.example.com/auth": false, "https://localhost/auth": false, "javascript:alert(1)": false, "": false,
	} {
		if err := checkEndpoint("https://id.example.com", endpoint); (err == nil) != good {
			t.Errorf("endpoint %q: %v", endpoint, err)
		}
	}
	for address, good := range map[string]bool{
		"10.0.0.5": true, "fd12::1": true, "192.0.2.1": true,
		"127.0.0.1": false, "::ffff:127.0.0.1": false, "0.0.0.0": false, "169.254.0.1": false, "fe80::1%eth0": false, "224.0.0.1": false, metadataServices[0]: false,
	} {
		if err := mayDial(netip.MustParseAddr(address), false); (err == nil) != good {
			t.Errorf("address %s: %v", address, err)
		}
	}
}

func TestAnAnswerIsNeitherFollowedNorQuoted(t *testing.T) {
	for says, answer := range map[string]http.HandlerFunc{
		"HTTP 302":  func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/private", http.StatusFound) },
		"HTTP 403":  func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "private", http.StatusForbidden) },
		"too large": func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(make([]byte, maxAnswer+1)) },
	} {
		server := httptest.NewServer(answer)
		_, err := Discover(t.Context(), people.SSO{Issuer: server.URL}, "", time.Now)
		server.Close()
		if err == nil || !strings.Contains(err.Error(), says) || strings.Contains(err.Error(), "private") {
			t.Errorf("%s: %v", says, err)
		}
	}
}

var claimCases = []struct {
	claims, claim, name string
	groups              []string
}{
	{`{"preferred_username":"Ada@Example.com","groups":["a",1,"b c"]}`, "groups", "ada@example.com", []string{"a", "b c"}},
	{`{"preferred_username":"Jürgen","email":"jm@example.com","groups":"a,b"}`, "groups", "jm@example.com", []string{"a,b"}},
	{`{"name":"_Ada  Lovelace\n","realm_access":{"roles":["a"]}}`, "realm_access.roles", "ada-lovelace", []string{"a"}},
	{`{"name":"李","https://example.com/groups":["a"]}`, "https://example.com/groups", "", []string{"a"}},
	{`{"email":"a@example.com","email_verified":true}`, "email", "a@example.com", []string{"a@example.com"}},
	{`{"email":"a@example.com"}`, "email", "a@example.com", nil},
	{`{"groups":{"a":true},"realm_access":7}`, "realm_access.roles", "", nil},
}

func TestClaims(t *testing.T) {
	for _, c := range claimCases {
		var claims claimSet
		if err := json.Unmarshal([]byte(c.claims), &claims); err != nil {
			t.Fatal(err)
		}
		if who := claims.person("s", c.claim); who.Name != c.name || !slices.Equal(who.Groups, c.groups) {
			t.Errorf("%s gives %+v", c.claims, who)
		}
	}
}

func FuzzClaims(f *testing.F) {
	for _, c := range claimCases {
		f.Add(c.claims, c.claim)
	}
	name := regexp.MustCompile(`^([a-z0-9][a-z0-9._@-]{0,63})?$`)
	f.Fuzz(func(t *testing.T, text, claim string) {
		var claims claimSet
		if json.Unmarshal([]byte(text), &claims) != nil {
			return
		}
		if who := claims.person("s", claim); !name.MatchString(who.Name) || len(who.Groups) > 0 && !who.HasClaim {
			t.Errorf("%+v", who)
		}
	})
}
