package site

import (
	"bytes"
	"encoding/binary"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v4"

	"github.com/lpmos/lpmos/consensus/fleet"
)

var update = flag.Bool("update", false, "rewrite the schema in docs/examples")

const examples = "../../docs/examples"

func parse(text string) (*Source, error) { return Parse(Input{"s.yaml", []byte(text)}) }

func TestMistakesAreNamedWithTheirPlaces(t *testing.T) {
	t.Parallel()
	bomb := "x-0: &a0 {name: a}\n"
	for i := 1; i < 12; i++ {
		bomb += fmt.Sprintf("x-%d: &a%[1]d {<<: [%s]}\n", i, strings.Repeat(fmt.Sprintf("*a%d, ", i-1), 9))
	}
	for _, c := range []struct{ text, want string }{
		{"machine: []", `s.yaml:1:1: unknown key "machine"; did you mean machines?`},
		{"machines:\n  - name: a\n    adress: x\n    colour: x", "s.yaml:3:5: unknown key \"adress\"; did you mean address?\ns.yaml:4:5: unknown key \"colour\"; valid keys are name, macs"},
		{"presets:\n  - name: a\n    network: {vlan: 010}", "s.yaml:3:21: vlan must be an integer"},
		{"presets:\n  - name: a\n    erase: quick", `s.yaml:3:5: unknown key "erase"`},
		{"machines:\n\t- name: a", "s.yaml:2:1: this line is indented with a tab"},
		{"machines:\n  - name: a\n  \tnote: b", "s.yaml:3:3: this line is indented with a tab"},
		{"presets:\n  - name: a\n    user_data: |\n\tx", "s.yaml:4:1: this line is indented with a tab"},
		{"machines:\n  - name: a\n\u00a0\u00a0\u00a0\u00a0note: b", "s.yaml:3:1: this key contains a non-breaking space"},
		{"machines:\n  - name: a\n   note: b", "s.yaml:3:4: invalid YAML"},
		{"machines:\n<<<<<<< HEAD\n  - name: a\n", "s.yaml:2:1: found a merge conflict"},
		{"machines:\n  - name: a\x1b", "s.yaml:2:12: remove the control character U+001B"},
		{"machines:\n  - name: a\n    name: b", `s.yaml:3:5: duplicate key "name"; also defined at s.yaml:2:5`},
		{"machines:\n  - name: a\n  - name: A", `s.yaml:3:5: machine "a" is already declared at s.yaml:2:5`},
		{"policy: {}\n---\npolicy: {}", "s.yaml:3:1: the policy is already declared at s.yaml:1:1"},
		{"machines:\n  - serial: a", "s.yaml:2:5: this machines entry is missing the required key name"},
		{"machines:\n  -\n", "empty item in machines"},
		{"machines:\n  - {name: a, protected: maybe}", "s.yaml:2:26: protected must be true or false"},
		{"machines:\n  - {name: a, macs: x}", "s.yaml:2:21: macs must be a list"},
		{"machines:\n  - {name: a, bmc_password: hunter2}", "s.yaml:2:29: bmc_password cannot be set inline"},
		{"machines:\n  - {name: a, bmc_password: {hunter2}}", "s.yaml:2:30: unknown key; use"},
		{"machines:\n  - {name: a, bmc_password: {value: hunter2}}", "s.yaml:2:30: unknown key; use"},
		{"machines:\n  - {name: a, bmc_password: *hunter2}", "s.yaml:2:29: unknown YAML anchor"},
		{"machines:\n  - {name: a, bmc_password: !hunter2 x}", "s.yaml:2:29: bmc_password has a YAML tag"},
		{"machines:\n  - {name: a, bmc_password: {}}", "requires exactly one of file and env"},
		{"machines:\n  - {name: a, labels: {rack:a07}}", "s.yaml:2:24: this labels entry has no value"},
		{"```yaml\nmachines: []\n```", "s.yaml:1:1: found a Markdown code fence"},
		{"policy:\n  approval_cap:\u00a020\n  second_approver: cap", "s.yaml:2:16: the colon is followed by a non-breaking space"},
		{"policy:\n  approval_cap:\u00a020", "s.yaml:2:3: this line contains a non-breaking space"},
		{"machines:\n  - name:\u00a0a", "s.yaml:2:5: this line contains a non-breaking space"},
		{"- name: a", "s.yaml:1:1: a site file must have top-level keys"},
		{"# nothing\n", "s.yaml:1:1: the site configuration is empty"},
		{"machines:\n  - &a {name: a, <<: *a}", "s.yaml:2:"},
		{bomb + "machines: [*a5, *a6, *a7]", "exceeds the limit"},
		{"x-a: " + strings.Repeat("[", 100_000), "invalid YAML"},
	} {
		_, err := parse(c.text)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%.80q:\n got %.300v\nwant %s", c.text, err, c.want)
		}
	}
}

func TestFilesAsEditorsSaveThem(t *testing.T) {
	t.Parallel()
	text := "presets:\n  - name: web\n    user_data: |\n      #cloud-config\n      a:\tb\nmachines:\n  - name: no\n    labels: {v: 1.10, où: 010}\n"
	want := Site{Presets: []Preset{{Name: "web", Settings: fleet.Settings{UserData: "#cloud-config\na:\tb\n"}}},
		Machines: []Machine{{Name: "no", Labels: map[string]string{"v": "1.10", "où": "010"}}}}
	windows := "\uFEFF" + strings.ReplaceAll(text, "\n", "\r\n")
	wide, err := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune(windows)))
	if err != nil {
		t.Fatal(err)
	}
	for _, saved := range []string{text, windows, string(wide), strings.ReplaceAll(text, "\n", "\r"), "---\n" + text + "...\n", strings.ReplaceAll(text, "name: ", "name:\t")} {
		got, err := parse(saved)
		if err != nil {
			t.Fatalf("%q: %v", saved, err)
		}
		if diff := cmp.Diff(want, got.Site); diff != "" {
			t.Errorf("%q: %s", saved, diff)
		}
	}
}

func TestADirectoryIsAllOfItsFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write := func(name, text string) {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("a.yaml", "machines: [{name: a}]")
	write("racks/b.YML", "machines: [{name: b, bmc_password: {file: pw}}]")
	write("racks/pw", "\uFEFFhunter2\r\n")
	for _, skipped := range []string{".ci.yml", "files/user-data.yaml", "secrets/x.yaml", "README.md"} {
		write(skipped, "not: a site")
	}
	s, err := Read([]string{dir}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if mistakes := s.Resolve(nil); mistakes != nil || len(s.Machines) != 2 || s.Machines[1].BMCPassword.Value != "hunter2" || s.Presets != nil {
		t.Errorf("got %+v, %v", s.Site, mistakes)
	}
	write("c.yaml", "machines:\n  - name: a")
	_, err = Read([]string{dir}, nil)
	if err == nil || !strings.Contains(err.Error(), "c.yaml:2:5: ") || !strings.Contains(err.Error(), "a.yaml:1:12") {
		t.Errorf("a machine in two files: %v", err)
	}
}

// misread are texts that some reader of YAML takes for something else.
var misread = []string{"no", "Y", "Off", "null", "~", "1.10", "010", "0o17", "0x1F", "0b11", "1e3", "1_000", ".inf", ".5", "+1", "-1", "12:30",
	"52:54:00:12:34:56", "2026-01-02", "2026-01-02 10:00:00", "=", "<<", "a: b", "a #b", "a:", " a", "a ", "*a", "&a", "!a", "[a]", "{a}", "- a", "|", "'a'", `"a"`}

func TestWhatCouldBeMisreadIsQuoted(t *testing.T) {
	t.Parallel()
	for _, text := range misread {
		if got := quoted(text, false); got[0] != '"' || got == text {
			t.Errorf("%q is written as %s", text, got)
		}
	}
	for _, text := range []string{"web-01", "10.0.0.5/24", "10.0.0.5", "aa:54:00:12:34:56", "https://example.org/a.raw", "waits for a fan", "memory>=256G nvme=2"} {
		if got := quoted(text, false); got != text {
			t.Errorf("%q is written as %s", text, got)
		}
	}
}

func TestAnotherReaderAgrees(t *testing.T) {
	t.Parallel()
	var got struct{ Machines []struct{ DNS []any } }
	if err := yaml.Unmarshal(Write(&Site{Machines: []Machine{{Name: "a", DNS: misread}}}), &got); err != nil {
		t.Fatal(err)
	}
	for i, text := range misread {
		if got.Machines[0].DNS[i] != text {
			t.Errorf("%q was read as %#v", text, got.Machines[0].DNS[i])
		}
	}
}

func FuzzWrittenTextsAreReadBack(f *testing.F) {
	for _, text := range append([]string{"a\n", "a\nb", "a\n\n", "a\n\n\n", "\na", " a\nb\n", "\ta\n", "a\n \n", "a\n  ", "a\r\nb", "a\n---\nb\n", "\n", "\uFEFFa\n", "a\u0085b", "é\n😀"}, misread...) {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if text == "" || !utf8.ValidString(text) || len(text) > 200 {
			return
		}
		want := Site{Presets: []Preset{{Name: "a", Settings: fleet.Settings{SSHKeys: []string{text}, UserData: text}}},
			Machines: []Machine{{Name: "a", Labels: map[string]string{text: text}, BMCPassword: &Reference{File: text}, Note: text}}}
		file := Write(&want)
		got, err := parse(string(file))
		if err != nil {
			t.Fatalf("%v\n%s", err, file)
		}
		if diff := cmp.Diff(want, got.Site); diff != "" {
			t.Errorf("%s\n%s", diff, file)
		}
	})
}

func FuzzParse(f *testing.F) {
	for _, name := range []string{"site/site.yaml", "site/racks/a07.yaml"} {
		text, err := os.ReadFile(filepath.Join(examples, name))
		if err != nil {
			f.Fatal(err)
		}
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		s, err := Parse(Input{"s.yaml", text})
		if err != nil && !strings.HasPrefix(err.Error(), "s.yaml") {
			t.Errorf("the error names no file: %v", err)
		}
		if err == nil {
			Write(&s.Site)
		}
	})
}

func TestDifferencesShowNoSecrets(t *testing.T) {
	t.Parallel()
	got := Compare(Profile{Text: "a", Args: "hunter1", Answers: []Answer{{Name: "x", Text: "a\nhunter2\n"}}},
		Profile{Text: "b", Script: "hunter3", Answers: []Answer{{Name: "x", Text: "a\nhunter4\n"}}})
	want := []Difference{{"text", "a", "b"}, {"args", "(1 line)", ""}, {"script", "", "(1 line)"},
		{"answers[0].text", "(2 lines)", "(2 lines, first difference on line 2)"}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestSchemaIsTheOneCheckedIn(t *testing.T) {
	name := filepath.Join(examples, "site.schema.json")
	if *update {
		if err := os.WriteFile(name, Schema(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	stored, err := os.ReadFile(name)
	if err != nil || !bytes.Equal(stored, Schema()) {
		t.Errorf("%s is out of date (%v): go test ./ui/site -update", name, err)
	}
}
