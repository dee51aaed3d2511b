package main

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

func TestTheCredentialReachesNoOtherServer(t *testing.T) {
	t.Setenv("LPMOS_TOKEN", "lpat_secret")
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	other := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("the other server was asked for %s", r.URL)
	}))
	defer other.Close()
	node := httptest.NewServer(http.RedirectHandler(other.URL, http.StatusTemporaryRedirect))
	defer node.Close()
	host := strings.TrimPrefix(other.URL, "http://")
	for path, want := range map[string]int{"machines": cli.ExitError, "@" + host: cli.ExitError, other.URL: cli.ExitUsage, "//" + host: cli.ExitUsage} {
		if code := run(t.Context(), []string{"api", "--node", node.URL, path}, io.Discard, io.Discard); code != want {
			t.Errorf("%s ended with %d, want %d", path, code, want)
		}
	}
}

func TestFieldsBecomeABody(t *testing.T) {
	t.Parallel()
	for typed, want := range map[string]string{
		"n=5 on=true s=007 list=[1]":  `{"list":[1],"n":5,"on":true,"s":"007","text":"5"}`,
		"a[b][]=1 a[b][]=x a[c.d]=e=": `{"a":{"b":[1,"x"],"c.d":"e="},"text":"5"}`,
		"text=6":                      "",
		"text[a]=6":                   "",
		"text[]=6":                    "",
		"a[][b]=1":                    "",
	} {
		fields, err := readAPIFields([]string{"text=5"}, strings.Fields(typed))
		if err != nil {
			t.Fatal(err)
		}
		if body, err := apiBody(fields); string(body) != want || (err != nil) != (want == "") {
			t.Errorf("%s became %s (%v), want %s", typed, body, err, want)
		}
	}
}

func FuzzAPIArguments(f *testing.F) {
	for _, seed := range []string{"machines?limit=1", "/api/v1/a%2Fb", "%2e%2e/x", "//host", "a[b][]=1", "a]=", "%"} {
		f.Add(seed, "a[b]=1")
	}
	f.Fuzz(func(t *testing.T, word, other string) {
		if req, err := parseAPITarget([]string{word}); err == nil {
			node := url.URL{Scheme: "https", Host: "node"}
			sent, err := url.Parse(node.JoinPath(req.Path).String())
			if err != nil || sent.Host != "node" {
				t.Errorf("%q leads to %v (%v)", word, sent, err)
			}
		}
		fields, err := readAPIFields([]string{word, other}, nil)
		if err != nil {
			return
		}
		if body, err := apiBody(fields); err == nil && !json.Valid(body) {
			t.Errorf("%q and %q became %s", word, other, body)
		}
	})
}
