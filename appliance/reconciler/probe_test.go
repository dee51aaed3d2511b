package reconciler

import (
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/ui/api/types"
)

type refusing struct{}

func (refusing) RoundTrip(*http.Request) (*http.Response, error) {
	return nil, errors.New("not allowed")
}

func TestProbe(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("/ready/web-1", func(http.ResponseWriter, *http.Request) {})
	mux.Handle("/moved", http.RedirectHandler("/ready/web-1", http.StatusFound))
	server := httptest.NewTLSServer(mux)
	defer server.Close()
	_, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	for ready, answers := range map[string]bool{
		"PORT":                                true,
		"https://{address}:PORT/ready/{name}": true,
		"https://{address}:PORT/other":        false,
		"https://{address}:PORT/moved":        false,
		"http://{address}:PORT/ready/{name}":  false,
		"https://127.0.0.1:PORT/ready/{name}": false, // it names a host, so the guard decides
	} {
		err := Prober{Elsewhere: refusing{}}.Probe(t.Context(), strings.ReplaceAll(ready, "PORT", port), Target{"web-1", "127.0.0.1"})
		if (err == nil) != answers {
			t.Errorf("%s: %v", ready, err)
		}
	}
}

// Anybody may have the machine itself asked, so no spelling of that may lead elsewhere.
func FuzzReady(f *testing.F) {
	for _, seed := range []string{"22", "0", "http://{address}/", "http://{address}@example.org/", "http://{address}.example.org", "HTTP://{address}0:80", "{name}://x", "http://192.0.2.1/{address}"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, ready string) {
		checked, err := types.ParseReady(ready, "name", "192.0.2.1")
		if err != nil || !checked.AtMachine {
			return
		}
		used, err := types.ParseReady(ready, "https", "198.51.100.7")
		if err == nil && used.URL.Hostname() != "198.51.100.7" {
			t.Errorf("%q leads to %s", ready, used.URL)
		}
	})
}
