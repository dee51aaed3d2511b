package certificate

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

func TestDamageNamesHowAFileWasSavedAgain(t *testing.T) {
	for kind, write := range kinds {
		signed, err := write(sample(), newKey(t))
		if err != nil {
			t.Fatal(err)
		}
		file := string(signed)
		rewritten := strings.Replace(strings.TrimSpace(file), pageStart, "<!DOCTYPE html><html", 1)
		rewrittenAs := "Save page"
		if kind == "JSON" {
			var compact bytes.Buffer
			if err := json.Compact(&compact, signed); err != nil {
				t.Fatal(err)
			}
			rewritten, rewrittenAs = compact.String()+"\n", "reformatted"
		}
		for _, c := range []struct{ file, want string }{
			{"", "empty"},
			{"%PDF-1.7", "PDF"},
			{"ssh-ed25519 AAAA\n", "not an erase certificate"},
			{"\xff\xfe" + file, "UTF-16"},
			{"\xef\xbb\xbf" + file, "byte order mark"},
			{strings.ReplaceAll(file, "\n", "\r\n"), "line endings"},
			{strings.Replace(file, "\n", "\r\n", 1), "line endings"},
			{strings.TrimSpace(file), "whitespace"},
			{file + "\n", "whitespace"},
			{file[:len(file)-50] + "\n", "truncated"},
			{rewritten, rewrittenAs},
		} {
			if verify([]byte(c.file)) == nil {
				t.Errorf("%s, %s: it verifies", kind, c.want)
			}
			if got := Damage([]byte(c.file)); !strings.Contains(got, c.want) {
				t.Errorf("%s: got %q, want %q", kind, got, c.want)
			}
		}
		if got := Damage([]byte(strings.Replace(file, "SER1", "SER2", 1))); got != "" {
			t.Errorf("%s: a changed serial is explained away: %s", kind, got)
		}
	}
}
