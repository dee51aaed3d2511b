package bmc

import (
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/stmcginnis/gofish/common"
)

func TestParseAddress(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]Address{
		" 10.0.0.5 ":                  {"", "10.0.0.5", 0},
		"10.0.0.5:8443":               {"", "10.0.0.5", 8443},
		"::ffff:10.0.0.5":             {"", "10.0.0.5", 0},
		"fd00::5":                     {"", "fd00::5", 0},
		"7-BMC.example.com":           {"", "7-bmc.example.com", 0},
		"IPMI://[fd00::5]:6230":       {IPMI, "fd00::5", 6230},
		"redfish://[fd00::5]":         {Redfish, "fd00::5", 0},
		"https://idrac/restgui/#home": {Redfish, "idrac", 0},
	} {
		if got, err := ParseAddress(text); err != nil || got != want {
			t.Errorf("%q gave %+v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "ipmi://", "http://bmc", "10.0.0", "10.0.0.256", "10.0.0.0/24", "bmc:0", "bmc:65536", "a b", "fe80::1%eth0", "https://root:calvin@bmc"} {
		if got, err := ParseAddress(text); err == nil || strings.Contains(err.Error(), "calvin") {
			t.Errorf("%q gave %+v, %v", text, got, err)
		}
	}
}

func TestSameUUID(t *testing.T) {
	t.Parallel()
	const uuid, unset = "00112233-4455-6677-8899-aabbccddeeff", "ffffffff-ffff-ffff-ffff-ffffffffffff"
	for other, want := range map[string]bool{
		"00112233445566778899AABBCCDDEEFF":     true,
		"33221100-5544-7766-8899-aabbccddeeff": true,
		"ccddeeff-aabb-8899-7766-554433221100": true, // IPMI's order, read as SMBIOS's
		"00112233-4455-6677-8899-aabbccddeefe": false,
		"0011":                                 false,
	} {
		if SameUUID(uuid, other) != want || SameUUID(other, uuid) != want {
			t.Errorf("%s: want %v", other, want)
		}
	}
	if SameUUID("", "") || SameUUID(unset, unset) {
		t.Error("machines without a UUID count as the same")
	}
}

func FuzzParseAddress(f *testing.F) {
	for _, seed := range []string{"10.0.0.5", "ipmi://[fd00::5]:623", "https://bmc.example.com/x"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		a, err := ParseAddress(text)
		if err != nil {
			return
		}
		if again, err := ParseAddress(a.Host); err != nil || again != (Address{Host: a.Host}) {
			t.Errorf("the host %q gave %+v, %v", a.Host, again, err)
		}
	})
}

func FuzzRedfishAnswer(f *testing.F) {
	f.Add(`{"UUID":7,"Members":[{"@odata.id":"@other/x"},{"@odata.id":"https://other//x?y"},{"@odata.id":".other"}]}`)
	f.Add(`{"error":{"message":"\u001b[2J\n` + testPassword + ` is wrong at 192.0.2.1"}}`)
	f.Add(strings.Repeat("long ", 100))
	s := redfishSession{target: Target{Addr: netip.MustParseAddr("192.0.2.1"), Password: testPassword}}
	f.Fuzz(func(t *testing.T, body string) {
		r, _ := readResource(strings.NewReader(body))
		SameUUID(r.UUID, testUUID)
		for _, member := range r.Members {
			path, _ := pathOf(member.Path)
			if u, err := url.Parse("https://bmc" + path); err == nil && u.Host != "bmc" {
				t.Errorf("%q leads to %s", member.Path, u.Host)
			}
		}
		words := s.words(common.ConstructError(400, []byte(body)))
		if strings.Contains(words, testPassword) || strings.Contains(words, "192.0.2.1") ||
			strings.ContainsFunc(words, unicode.IsControl) || utf8.RuneCountInString(words) > maxWords+len(`"" (HTTP 400)`) {
			t.Errorf("quoted as %q", words)
		}
	})
}
