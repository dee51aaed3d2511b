package config

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"
)

func TestAFileIsTakenAsItWasSaved(t *testing.T) {
	t.Parallel()
	const text = "region: dc1\nname: n7 # für Köln\ninterfaces:\n  - name: eno2\n    mode: proxy\n"
	windows := "\uFEFF" + strings.ReplaceAll(text, "\n", "\r\n")
	var wide []byte
	for _, u := range utf16.Encode([]rune(windows)) {
		wide = binary.LittleEndian.AppendUint16(wide, u)
	}
	for name, saved := range map[string]string{"as it is": text, "by Windows": windows, "in UTF-16": string(wide), "by an old Mac": strings.ReplaceAll(text, "\n", "\r")} {
		c, _, err := Load(write(t, saved), none, nil)
		if err != nil || c.Name != "n7" || len(c.Interfaces) != 1 || c.Interfaces[0].Mode != "proxy" {
			t.Errorf("%s: %+v, %v", name, c, err)
		}
	}
}

// A value in a text field is taken literally, however YAML would read it.
func TestScalarsStayAsTheyWereTyped(t *testing.T) {
	t.Parallel()
	for _, typed := range []string{"0012345", "00123456", "0x1F", "12_345", "1e3", "0o17", "yes", "no", "True", "2026-12-18", "1.10", ".inf", "525400123459", "-7"} {
		file := write(t, fmt.Sprintf("name: %[1]s\nregion: &r %[1]s # here\nhosts: [%[1]s]\nreservations:\n  - {machine: %[1]s, address: 10.0.0.5}\n", typed))
		c, _, err := Load(file, none, nil)
		if err != nil {
			t.Errorf("%s: %v", typed, err)
			continue
		}
		if got := []string{c.Name, c.Region, c.Hosts[0], c.Reservations[0].Machine}; strings.Join(got, " ") != strings.Repeat(typed+" ", 3)+typed {
			t.Errorf("%s became %q", typed, got)
		}
	}
	c, _, err := Load(write(t, "boot_port: 8_080\nno_router_advertisement: true\ninterfaces:\n  - name: a\n    mode: proxy\n    dns: 10.0.0.1, 10.0.0.2\n    mtu: 9000\n    options: {150: 'ip:10.0.0.4'}\n"), none, nil)
	if err != nil || c.BootPort != 8080 || !c.QuietRouters || c.Interfaces[0].MTU != 9000 || c.Interfaces[0].Options[150] != "ip:10.0.0.4" {
		t.Fatalf("%+v, %v", c, err)
	}
	if d := cmp.Diff([]string{"10.0.0.1", "10.0.0.2"}, c.Interfaces[0].DNS); d != "" {
		t.Errorf("name servers without brackets:\n%s", d)
	}
}

func TestFaultsAreNamedByTheirPlace(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ name, yaml, where, text, hint string }{
		{"a no-break space", "region: a\ninterfaces:\n\u00a0 - name: b\n", ":3:1", "a non-breaking space (U+00A0)", "ordinary space"},
		{"one behind a value", "region: dc1\u00a0\n", ":1:12", "a non-breaking space", ""},
		{"a tab", "interfaces:\n\t- name: b\n", ":2:1", "a tab", ""},
		{"quotation marks of a text processor", "region: “dc1”\n", ":1:9", "curly quote (“)", ""},
		{"a letter O", "reservations:\n  - {machine: 52:54:00:12:34:56, address: 10.0.0.5}\n  - {machine: '52:54:00:12:34:6O', address: 10.0.0.6}\n", ":3:6: reservations[1]", "character 17 is the letter O, not a zero", ""},
		{"a digit too few", "reservations:\n  - machine: 52:54:00:12:34:5\n    address: 10.0.0.5\n", ":2:5: reservations[0]", "it has 11 digits", ""},
		{"a port alone", "listen: 8080\n", ":1:1: listen", `"8080" is a port without an address`, "127.0.0.1:8080"},
		{"a host alone", "listen: localhost\n", ":1:1: listen", `invalid address "localhost"`, "127.0.0.1:8080"},
		{"a socket that is none", "listen: fd:x\n", ":1:1: listen", "invalid inherited socket", "fd:3"},
		{"a word where a list belongs", "interfaces: eno2\n", ":1:13", "expected a list", ""},
		{"an old code page", "name: K\xf6ln\n", "configuration", ":1:8: byte 0xF6 is not valid UTF-8", ""},
		{"something else", "\x1f\x8b\x08", "configuration", "compressed with gzip", ""},
	} {
		_, _, err := Load(write(t, tc.yaml), none, nil)
		e, ok := err.(*Error)
		if !ok || !strings.Contains(e.Where, tc.where) || !strings.Contains(e.Text, tc.text) || !strings.Contains(e.Hint, tc.hint) {
			t.Errorf("%s: %#v", tc.name, err)
		}
	}
	for _, flags := range []map[string]string{{"listen": "8080"}, {"reservations": "52:54:00:12:34:6O=10.0.0.5"}} {
		if _, _, err := Load("", none, flags); err == nil {
			t.Errorf("%v is taken as a flag", flags)
		}
	}
	if c, _, err := Load("", none, map[string]string{"reservations": "0012345=10.0.0.5, 5254.0012.3456=10.0.0.6"}); err != nil || c.Reservations[0].Machine != "0012345" {
		t.Errorf("%+v, %v", c.Reservations, err)
	}
}

// A configuration that worked before an upgrade still starts the node, which reports what is wrong
// with it.
func TestStartsWithWhatEarlierReleasesTook(t *testing.T) {
	t.Parallel()
	for name, file := range map[string]string{
		"a no-break space in a value": "region: rack\u00a01\n",
		"a MAC with a digit too few":  "reservations:\n  - {machine: '52:54:00:12:34:5', address: 10.0.0.5}\n",
		"a serial number like a MAC":  "reservations:\n  - {machine: 12-34-56-78-90, address: 10.0.0.5}\n",
		"no address to listen on":     "listen: ''\n",
	} {
		c, _, warning, err := LoadToStart(write(t, file+"name: n7\n"), none, nil)
		if err != nil || warning == nil || c.Name != "n7" {
			t.Errorf("%s: %q, doubt %v, error %v", name, c.Name, warning, err)
		}
	}
	for name, file := range map[string]string{
		"a directive":           "%YAML 1.2\n---\nname: n7\n",
		"tabs between brackets": "name: n7\nhosts: [\n\ta.example,\n\tb.example ]\n",
	} {
		if c, _, err := Load(write(t, file), none, nil); err != nil || c.Name != "n7" {
			t.Errorf("%s: %q, %v", name, c.Name, err)
		}
	}
	for file, place := range map[string]string{
		"interfaces:\n  - name: eno2\n    \tmode: proxy\n": ":3:5",
		"interfaces: [{name:eno2}]\n":                      ":1:19",
		"name: n7\n# B\xfcro\n":                            ":2:4",
	} {
		if _, _, _, err := LoadToStart(write(t, file), none, nil); err == nil || !strings.Contains(err.Error(), place) {
			t.Errorf("%q: %v, want an error at %s", file, err, place)
		}
	}
	if _, _, warning, err := LoadToStart(write(t, "listen: 8080\n"), none, nil); err == nil || warning != nil {
		t.Errorf("a port alone: doubt %v, error %v", warning, err)
	}
}
