package cli

import (
	"strings"
	"testing"
)

var nodeAddresses = map[string]string{
	"10.0.0.1:8443":                "https://10.0.0.1:8443",
	" 10.0.0.1\n":                  "https://10.0.0.1:8080",
	"lpmos.example:443/#/machines": "https://lpmos.example:443",
	"fd00::1":                      "https://[fd00::1]:8080",
	"[fe80::1%25eth0]:1":           "https://[fe80::1%25eth0]:1",
	"localhost":                    "http://localhost:8080",
	"[::1]:9":                      "http://[::1]:9",
	"localhost.example":            "https://localhost.example:8080",
	"HTTPS://lpmos.example/":       "https://lpmos.example",
	"https://127.0.0.1:9":          "https://127.0.0.1:9",
	"ftp://lpmos.example":          "",
	"lpmos.example:port":           "",
	":8080":                        "",
}

func TestParseAddress(t *testing.T) {
	t.Parallel()
	for word, want := range nodeAddresses {
		if got, _, err := ParseAddress(word, false); got != want || (err != nil) != (want == "") {
			t.Errorf("%q is %q (%v), want %q", word, got, err, want)
		}
	}
}

func TestAnAuthorityRulesOutPlainHTTPToOtherHosts(t *testing.T) {
	t.Parallel()
	for word, allowed := range map[string]bool{"http://lpmos.example:8080": false, "lpmos.example": true, DefaultNode: true} {
		if _, _, err := ParseAddress(word, true); (err == nil) != allowed {
			t.Errorf("%s: allowed should be %t, got %v", word, allowed, err)
		}
	}
}

func FuzzNodeAddress(f *testing.F) {
	for word := range nodeAddresses {
		f.Add(word)
	}
	f.Fuzz(func(t *testing.T, word string) {
		got, _, err := ParseAddress(word, true)
		if err == nil && !strings.HasPrefix(got, "https://") && !strings.Contains(strings.ToLower(word), "http://") {
			t.Errorf("%q is reached in the clear, at %s", word, got)
		}
	})
}
