package capture

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/images/prepare"
)

const manyRepositories = `[baseos]
mirrorlist=https://mirrors.example/list?arch=$basearch
[debug]
baseurl=https://unused.example/
enabled=0

deb [arch=amd64 signed-by=/k] http://a.example/debian/ bookworm main
# deb http://unused.example/ bookworm main
deb http://flat.example/repo ./

Types: deb
URIs: http://b.example/ubuntu
Suites: noble noble-updates

Enabled: no
URIs: http://unused.example/
Suites: noble
`

func TestRepositoriesOfEachFormatAreFound(t *testing.T) {
	t.Parallel()
	want := []string{"http://a.example/debian/dists/bookworm/Release", "http://b.example/ubuntu/dists/noble/Release",
		"http://flat.example/repo/", "https://mirrors.example/"}
	if got := parseRepositories(manyRepositories); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRepositoriesMustBeReachable(t *testing.T) {
	t.Parallel()
	mux := http.NewServeMux()
	mux.HandleFunc("/dists/bookworm/Release", func(http.ResponseWriter, *http.Request) {})
	server, down := httptest.NewServer(mux), httptest.NewServer(mux)
	defer server.Close()
	down.Close()
	good := "deb " + server.URL + " bookworm main\n"
	for text, want := range map[string]string{
		good + "deb " + down.URL + " bookworm main":     "cannot reach",
		"deb " + server.URL + " buster main":            "404",
		good + "deb cdrom:[Debian 12]/ bookworm main\n": "installation disc",
		"": "no package repository",
		"[rhel]\nbaseurl = " + down.URL + "/x\nsslclientkey = /etc/pki/entitlement/1-key.pem\n": "subscription",
	} {
		m := &machine{repositories: text}
		wantError(t, m.checkRepositories(t.Context(), nil, newFilter(Selection{})), want)
		must(t, m.checkRepositories(t.Context(), []byte(good), newFilter(Selection{})))
	}
	subscribed := &machine{repositories: "[rhel]\nbaseurl = " + down.URL + "/x\nsslclientkey = /etc/pki/entitlement/1-key.pem\n"}
	must(t, subscribed.checkRepositories(t.Context(), nil, newFilter(Selection{Keep: []string{"/etc/pki/entitlement"}})))
}

func TestRepositoriesWithALoginNeedItKept(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }))
	defer server.Close()
	m := &machine{repositories: "deb " + server.URL + " bookworm main\n"}
	wantError(t, m.checkRepositories(t.Context(), nil, newFilter(Selection{Keep: []string{"/etc/shadow"}})), "--keep /etc/apt/auth.conf.d")
	for _, keep := range []string{"/etc/apt/auth.conf", "/etc/apt/auth.conf.d", "/etc/apt/auth.conf.d/shop.conf"} {
		must(t, m.checkRepositories(t.Context(), nil, newFilter(Selection{Keep: []string{keep}})))
	}
}

func TestRepositoriesAreNeededForTheHelpersOfIfupdown(t *testing.T) {
	t.Parallel()
	m := &machine{release: map[string]string{"ID": "debian"}, programs: []string{"cloud-init", "sudo"},
		networkFiles: []string{"/sbin/ifquery", "/etc/network/interfaces", "/sbin/route"}}
	if got := m.missingPackages(); !slices.Equal(got, []string{"resolvconf", "ifenslave"}) || !m.needsRepositories(prepare.Options{}) {
		t.Errorf("got the packages %q", got)
	}
}

func TestRepositoriesAreNeededForTheToolsOfAFlag(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		options  prepare.Options
		programs string
		want     bool
	}{
		{prepare.Options{}, "", false},
		{prepare.Options{Encrypt: true}, "", true},
		{prepare.Options{Data: true}, "mdadm", true},
		{prepare.Options{Mirror: true}, "mdadm", true},
		{prepare.Options{Mirror: true}, "mdadm sfdisk efibootmgr", false},
	} {
		m := &machine{programs: strings.Fields("cloud-init sudo " + c.programs)}
		if got := m.needsRepositories(c.options); got != c.want {
			t.Errorf("with %+v and the programs %q, got %v", c.options, c.programs, got)
		}
	}
}

func FuzzRepositories(f *testing.F) {
	f.Add(manyRepositories)
	f.Fuzz(func(t *testing.T, text string) {
		if slices.Contains(parseRepositories(text), "") {
			t.Error("an address is empty")
		}
	})
}
