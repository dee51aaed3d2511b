package inspect

import "testing"

func FuzzAccountFiles(f *testing.F) {
	f.Add("root:x:0:0::/root:/bin/sh\nada::1::::::\n# key\n")
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = hasPassword(text), hasKey(text)
		if homes := loginHomes(text); homes[0] != "/root" {
			t.Errorf("got the homes %q, want /root first", homes)
		}
	})
}
