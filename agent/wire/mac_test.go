package wire

import (
	"strings"
	"testing"
)

func TestMACsAreTakenInAllUsualForms(t *testing.T) {
	t.Parallel()
	for _, in := range []string{
		"52:54:00:ab:cd:0e", "52:54:00:AB:CD:0E", "52-54-00-AB-CD-0E", "5254.00ab.cd0e", "5254-00ab-cd0e", "525400-abcd0e",
		"52:54:0:ab:cd:e", " 52:54:0:AB:CD:E\n", "525400ABCD0E", "52 54 00 ab cd 0e", " 52:54:00:ab:cd:0e\r\n", "\u200e52-54-00-ab-cd-0e\u00a0",
	} {
		if got, err := ParseMAC(in); err != nil || got != "52:54:00:ab:cd:0e" || !MeansMAC(in) {
			t.Errorf("%q: %q, %v", in, got, err)
		}
	}
}

func TestWhatIsNotAMACIsRefusedByItsFault(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		in, why string
		means   bool
	}{
		{"52:54:00:12:34:6O", "character 17 is the letter O, not a zero", true},
		{"52:54:00:12:34:l6", "character 16 is the letter l, not a one", true},
		{"52:54:00:12:34:5", "it has 11 digits", true},
		{"1:0:5e:0:0:1", "a group's address", true},
		{"0:0:0:0:0:0", "zero", true},
		{"52:54:0:0:9:aO", "character 14 is the letter O", false},
		{"52:54:0:0:9", "it has 7 digits", false},
		{"52:54::0:9:ad", "it has 8 digits", false},
		{"24-1-5-10-30-2", "it has 9 digits", false},
		{"52:54:00:12:34", "it has 10 digits", true},
		{"52-54-00-12-34-5g", `character 17 is 'g'`, true},
		{"5254.0012.34567", "it has 13 digits", true},
		{"52:54:00:12:34:56:78:9a", "EUI-64", true},
		{"52:54-00:12:34:56", "not in even groups", true},
		{"525:400:123:456", "not in even groups", false},
		{"52::5400123456", "not in even groups", false},
		{"00:00:00:00:00:00", "zero", true},
		{"01:00:5e:00:00:01", "a group's address", true},
		{"52:54:00:ab:cd:0e\nchain http://evil/", "character 18", false},
		{"${net0/mac}", "character 1", false},
		{"", "it has 0 digits", false},
		{"0012345", "it has 7 digits", false},
		{"4c4c4544-0051-3510-8056-b7c04f4e3332", "it has 32 digits", false},
		{"VMware-42 1c 6d", "character 1", false},
		{"1.2.3", "it has 3 digits", false},
	} {
		got, err := ParseMAC(c.in)
		if got != "" || err == nil || !strings.Contains(err.Error(), c.why) || !strings.Contains(err.Error(), macForm) {
			t.Errorf("%q: %q, %v; want %s", c.in, got, err, c.why)
		}
		if MeansMAC(c.in) != c.means {
			t.Errorf("%q is said to be meant as a MAC address: %v", c.in, !c.means)
		}
	}
}

func FuzzParseMAC(f *testing.F) {
	f.Add("52:54:00:AB:CD:0E")
	f.Add("52:54:0:0:9:ad")
	f.Add("5254.00ab.cd0e")
	f.Add("\u200e525400-abcd0e ")
	f.Fuzz(func(t *testing.T, s string) {
		mac, err := ParseMAC(s)
		if err != nil {
			_ = MeansMAC(s)
			return
		}
		if again, err := ParseMAC(mac); err != nil || again != mac || len(mac) != 17 || strings.Trim(mac, "0123456789abcdef:") != "" {
			t.Fatalf("%q became %q, and that %q, %v", s, mac, again, err)
		}
	})
}
