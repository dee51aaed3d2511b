package hostlist

import "testing"

func TestAMACThatMayHaveLostADigitIsRefused(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"52:54:0:0:7:1":     "52:54:00:00:07:01",
		"aa:bb:cc:00:00:01": "aa:bb:cc:00:00:01",
		"aa:bb:cc:00:00:0":  "",
		"aa:bb:cc:dd:ee:f":  "",
		"aa:b:cc:00:00:01":  "",
	} {
		if got, err := parseMAC(text); got != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %q, %v, want %q", text, got, err, want)
		}
	}
}
