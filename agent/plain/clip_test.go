package plain

import "testing"

func TestClipLeavesNoHalfCharacter(t *testing.T) {
	for text, want := range map[string]string{"": "", "abc": "abc", "abcd": "abc…", "abéd": "ab…"} {
		got := Clip(text, 3)
		if got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
}
