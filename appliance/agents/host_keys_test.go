package agents

import (
	"crypto/ed25519"
	"net/url"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
)

func TestOnlyHostKeysAreKeptOfAReport(t *testing.T) {
	t.Parallel()
	public, err := ssh.NewPublicKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)).Public())
	if err != nil {
		t.Fatal(err)
	}
	key := strings.TrimSpace(string(ssh.MarshalAuthorizedKey(public)))
	for sent, want := range map[string]string{
		key + " root@web-1\n": key, key + "\n@cert-authority * " + key: key,
		"N/A": "", key[:40]: "", key + strings.Repeat(" ", maxHostKey): "",
	} {
		got := strings.Join(HostKeysIn(url.Values{"pub_key_ed25519": {sent}, "pub_key_rsa": {sent}}), "\n")
		if got != want {
			t.Errorf("%.100q gives %q", sent, got)
		}
	}
}
