package ui

import (
	"cmp"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync"
	"testing"
	"time"

	"golang.org/x/oauth2"
)

// fakeProvider does what a real provider would not: it signs whatever it is told to, and takes a code twice.
type fakeProvider struct {
	*httptest.Server
	key ed25519.PrivateKey
	now func() time.Time

	mu sync.Mutex
	providerHabits
	asked     url.Values // by the latest sign-in
	refreshes int
	requests  int
}

type providerHabits struct {
	claims, userInfo map[string]any // beside or in place of the usual ones
	accessToken      string
	alg              string
	down             bool
	removed          bool
	dexStatus        int  // of its invalid_request
	quotes           bool // fails, and repeats what it was sent
	noRefreshToken   bool
	noSecondIDToken  bool
}

func newFakeProvider(t *testing.T, now func() time.Time) *fakeProvider {
	p := &fakeProvider{key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), now: now}
	p.Server = httptest.NewTLSServer(p)
	t.Cleanup(p.Close)
	return p
}

func (p *fakeProvider) ca() string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: p.Certificate().Raw}))
}

func (p *fakeProvider) behave(habits providerHabits) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.providerHabits = habits
}

func (p *fakeProvider) counts() (requests, refreshes int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.requests, p.refreshes
}

// visit is the browser's visit. It returns the state.
func (p *fakeProvider) visit(address *url.URL) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.asked = address.Query()
	return p.asked.Get("state")
}

func (p *fakeProvider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.requests++
	status, answer := http.StatusOK, map[string]any{"sub": "subject-1"}
	switch {
	case p.down:
		status = http.StatusServiceUnavailable
	case r.URL.Path == "/.well-known/openid-configuration":
		answer = map[string]any{"issuer": p.URL, "authorization_endpoint": p.URL + "/auth", "token_endpoint": p.URL + "/token", "jwks_uri": p.URL + "/keys",
			"userinfo_endpoint": p.URL + "/userinfo", "id_token_signing_alg_values_supported": []string{"EdDSA", "none", "HS256"}}
	case r.URL.Path == "/keys":
		answer = map[string]any{"keys": []any{map[string]any{"kty": "OKP", "crv": "Ed25519", "x": base64.RawURLEncoding.EncodeToString(p.key[ed25519.SeedSize:])}}}
	case r.URL.Path == "/token":
		status, answer = p.tokens(r)
	default:
		maps.Copy(answer, p.userInfo)
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(answer)
}

func (p *fakeProvider) tokens(r *http.Request) (int, map[string]any) {
	if _, secret, _ := r.BasicAuth(); secret != "client-secret" {
		return http.StatusUnauthorized, map[string]any{"error": "invalid_client"}
	}
	if p.dexStatus != 0 {
		return p.dexStatus, map[string]any{"error": "invalid_request"}
	}
	if p.quotes {
		return http.StatusInternalServerError, map[string]any{"error": "invalid_request", "error_description": "cannot use " + r.FormValue("refresh_token") + " with client-secret"}
	}
	refreshing := r.FormValue("grant_type") == "refresh_token"
	good := oauth2.S256ChallengeFromVerifier(r.FormValue("code_verifier")) == p.asked.Get("code_challenge")
	if refreshing {
		good = r.FormValue("refresh_token") == fmt.Sprint("refresh-", p.refreshes)
		p.refreshes++
	}
	if !good || p.removed {
		return http.StatusBadRequest, map[string]any{"error": "invalid_grant"}
	}
	answer := map[string]any{"access_token": cmp.Or(p.accessToken, "access"), "token_type": "Bearer"}
	if !p.noRefreshToken {
		answer["refresh_token"] = fmt.Sprint("refresh-", p.refreshes)
	}
	if !refreshing || !p.noSecondIDToken {
		answer["id_token"] = p.idToken()
	}
	return http.StatusOK, answer
}

func (p *fakeProvider) idToken() string {
	claims := map[string]any{"iss": p.URL, "aud": "lpmos", "sub": "subject-1", "exp": p.now().Add(time.Hour).Unix(), "nonce": p.asked.Get("nonce"),
		"preferred_username": "Ada", "groups": []string{"leads"}}
	maps.Copy(claims, p.claims)
	maps.DeleteFunc(claims, func(_ string, value any) bool { return value == nil })
	encode := base64.RawURLEncoding.EncodeToString
	signed := encode([]byte(asText(map[string]string{"alg": cmp.Or(p.alg, "EdDSA")}))) + "." + encode([]byte(asText(claims)))
	if p.alg == "none" {
		return signed + "."
	}
	return signed + "." + encode(ed25519.Sign(p.key, []byte(signed)))
}

func asText(v any) string {
	b, _ := json.Marshal(v) // of maps and plain structs
	return string(b)
}
