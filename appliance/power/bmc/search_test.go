package bmc

import (
	"strings"
	"testing"
	"unicode"
)

func TestOnlyABMCCountsAsAnAnswer(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]string{
		`{"RedfishVersion":"1.6.0"}`:                                  "Redfish 1.6.0",
		`{"RedfishVersion":"1.6.0","Vendor":"Acme","Product":"BMC"}`:  "Acme BMC",
		`{"Systems":{"@odata.id":"/x"},"Vendor":7,"Product":"a\nb"}`:  "a b",
		`{"RedfishVersion":"1","Vendor":"Acme","Product":"Acme BMC"}`: "Acme BMC",
		`{"Product":"a printer"}`:                                     "",
		`<html>Sign in</html>`:                                        "",
	} {
		if got := describeRoot([]byte(body)); got != want {
			t.Errorf("%s is described as %q, want %q", body, got, want)
		}
	}
	const header = "\x06\x00\xff\x07\x00\x00\x00\x00\x00\x00\x00\x00\x00\x09"
	answer, echo := header+"\x81\x1c\x63\x20\x00\x38\x00", header+"\x20\x18\xc8\x81\x00\x38\x8e"
	if !isCapabilities([]byte(answer)) || isCapabilities([]byte(echo)) {
		t.Error("a BMC's answer is not told from an echo")
	}
}

func FuzzGreeting(f *testing.F) {
	f.Add([]byte(`{"UUID":7,"Oem":{"Dell":{"ServiceTag":"A\nB"},"Hpe":{"Manager":[{"HostName":"ILOA1"}]}}}`))
	f.Add([]byte(`{"RedfishVersion":"1.6.0","Vendor":"Acme","Product":"\u001b[2J"}`))
	f.Add([]byte("\x06\x00\xff\x07\x00\x00\x00\x00\x00\x00\x00\x00\x00\x09\x81\x1c\x63\x20\x00\x38"))
	f.Fuzz(func(t *testing.T, answer []byte) {
		isCapabilities(answer)
		if c := claimsOf(answer); strings.ContainsFunc(c.Serial+c.MAC+c.UUID, unicode.IsControl) {
			t.Errorf("a host can have %q shown", c)
		}
		if says := describeRoot(answer); strings.ContainsFunc(says, unicode.IsControl) || len([]rune(says)) > maxWords {
			t.Errorf("a host can have %q shown", says)
		}
	})
}
