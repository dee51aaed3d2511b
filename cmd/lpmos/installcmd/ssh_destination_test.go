package installcmd

import (
	"strings"
	"testing"
)

func TestDestinationsBecomeArgumentsOfSSH(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"web":                           "-- web",
		"root@192.0.2.10":               "-- root@192.0.2.10",
		"root@192.0.2.10:2222":          "-p 2222 -- root@192.0.2.10",
		"ssh://root@web:2222/":          "-p 2222 -- root@web",
		"ssh://ada%40corp@web":          "-- ada@corp@web",
		"ada@corp@web":                  "-- ada@corp@web",
		"root@2001:db8::22":             "-- root@2001:db8::22",
		"root@[2001:db8::1]":            "-- root@2001:db8::1",
		"ssh://root@[2001:db8::1]:2222": "-p 2222 -- root@2001:db8::1",
		"root@{address}:2222":           "-p 2222 -- root@2001:db8::7",
		"{name}.example.org":            "-- db-1.example.org",
		"":                              "requires a host",
		"root@":                         "requires a host",
		"-oProxyCommand=x":              "requires a host",
		"ssh://-oProxyCommand=x@web":    "requires a host",
		"root@[2001:db8::1":             "requires a host",
		"ssh://web/path":                "requires a host",
		"web:":                          "invalid port",
		"web:0":                         "invalid port",
		"web:65536":                     "invalid port",
		"web:ssh":                       "invalid port",
		"ssh://%zz@web":                 "invalid username",
	} {
		d, err := parseDestination(text)
		got := strings.Join(d.forMachine("db-1", "2001:db8::7").sshArgs(), " ")
		if err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got error %q, want %q", text, err, want)
		}
		if err == nil && got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func FuzzParseDestination(f *testing.F) {
	for _, seed := range []string{"root@web:22", "ssh://a%40b@[::1]:2222/", "[", "::1"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		d, err := parseDestination(text)
		if err == nil && (d.host == "" || strings.HasPrefix(d.login(), "-")) {
			t.Errorf("%q: got %+v, want a host that ssh cannot take for an option", text, d)
		}
	})
}
