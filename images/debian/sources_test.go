package debian

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/clearsign"

	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestTheHostsMirrorIsFound(t *testing.T) {
	list := filepath.Join(t.TempDir(), "debian.list")
	if err := os.WriteFile(list, []byte("# near first\nhttps://near.example/debian\tpriority:1\nhttps://far.example/debian\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	for targets, want := range map[string]mirror{
		"":        {},
		"rubbish": {},
		"Debian-Security|http://s.example/\nDebian|http://a.example/\nDebian|http://b.example/\n": {"http://a.example/", "http://s.example/"},
		"Debian|cdrom://[Debian GNU/Linux 13]/\nDebian|http://a.example/\n":                       {main: "http://a.example/"},
		"Debian Backports|http://b.example/\nDebian debug|http://d.example/\n":                    {},
		"Debian|mirror+file:" + list + "/\n":                                                      {main: "https://near.example/debian"},
	} {
		got := mirrorAmong(targets)
		if got != want {
			t.Errorf("%q gives %+v, want %+v", targets, got, want)
		}
	}
}

func FuzzMirrorAmong(f *testing.F) {
	f.Add("Debian|http://a.example/ trusted\nDebian-Security|file:/srv/mirror\n")
	f.Fuzz(func(t *testing.T, targets string) {
		m := mirrorAmong(strings.ReplaceAll(targets, "+file", "+none")) // so that no file of this host is read
		if strings.ContainsAny(m.main+m.security, " \t\n") {
			t.Errorf("%+v would add words to a sources.list", m)
		}
	})
}

func TestAMirrorThatIsNoURLIsRefused(t *testing.T) {
	for _, value := range []string{"mirror.example/debian", "mirror.example:3142", "http://a.example/ sid main"} {
		t.Setenv(mirrorVariable, value)
		_, err := Cache{Dir: t.TempDir()}.Lookup(t.Context(), "ipxe")
		if err == nil || !strings.Contains(err.Error(), "specify a URL") {
			t.Errorf("%q: %v", value, err)
		}
	}
}

func TestAMirrorThatDebianHasNotSignedIsRefused(t *testing.T) {
	testkit.Slow(t)
	testkit.Need(t, "apt-get", "dpkg-deb")
	stranger, err := openpgp.NewEntity("stranger", "", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		signed, err := clearsign.Encode(w, stranger.PrivateKey, nil)
		if err != nil {
			t.Error(err)
			return
		}
		_, _ = signed.Write([]byte("Origin: Debian\n"))
		_ = signed.Close()
	}))
	defer server.Close()
	t.Setenv(mirrorVariable, server.URL)
	t.Setenv(securityMirrorVariable, server.URL)
	_, err = Cache{Dir: t.TempDir()}.Lookup(t.Context(), "ipxe")
	if err == nil || !strings.Contains(err.Error(), server.URL) || !strings.Contains(err.Error(), "is not signed") {
		t.Errorf("got %v", err)
	}
}
