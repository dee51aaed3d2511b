package debian

import (
	"strings"
	"testing"
)

// safeKeys has "" for the lines that are refused.
var safeKeys = map[string]string{
	"ssh-ed25519 AAAA jürgen@pc (work)":       "ssh-ed25519 AAAA jürgen@pc (work)",
	`ssh-ed25519 AAAA corp\anna@PC-12`:        "ssh-ed25519 AAAA",
	"ecdsa-sha2-nistp256\tAAAA Anna's laptop": "ecdsa-sha2-nistp256 AAAA",
	"no-pty ssh-rsa AAAA {{name}} 100%":       "no-pty ssh-rsa AAAA",
	`from="10.0.0.0/8" ssh-ed25519 AAAA anna`: "",
	"ssh-ed25519 AA'AA anna":                  "",
	"ssh-ed25519 AAAA anna\nssh-rsa BBBB":     "",
	"ssh-ed25519":                             "",
}

func TestOnlyAnUnsafeCommentIsDropped(t *testing.T) {
	t.Parallel()
	for line, want := range safeKeys {
		keys, err := SafeKeys([]string{line})
		if got := strings.Join(keys, ""); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q (%v), want %q", line, got, err, want)
		}
	}
}

func FuzzSafeKeys(f *testing.F) {
	for line := range safeKeys {
		f.Add(line)
	}
	f.Fuzz(func(t *testing.T, line string) {
		keys, _ := SafeKeys([]string{line})
		if strings.ContainsAny(strings.Join(keys, ""), "\r\n\\%'\"$`{}") {
			t.Errorf("%q became %q", line, keys)
		}
	})
}
