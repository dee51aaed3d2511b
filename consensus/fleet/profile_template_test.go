package fleet

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

// Answer files contain other tools' templates. Text that cannot be our variable is left alone; a
// possible misspelling is refused, with its position.
func TestBracesOfOthersStay(t *testing.T) {
	t.Parallel()
	p := installer().Profile
	m := &Machine{Name: "web1", IDs: IDs{UUID: uuid1, Serial: "S1"}}
	d := &wire.PlanDisk{DiskID: wire.DiskID{WWN: "naa.5000c500a0b1c2d3", SizeBytes: 1}}
	for text, want := range map[string]string{
		`docker ps --format "{{.Names}}"`:                                 "",
		`{{range .Mounts}}{{.Name}}{{"\n"}}{{else}}-{{end}}`:              "",
		`{{ ansible_facts['x'] | upper }} {{ a b }} {{}} {{- .X -}} }} {`: "",
		`{{ name | upper }}`:                                              "",
		`{{name}} {{ name }} {{.Names}}`:                                  "web1 web1 {{.Names}}",
		"{{\tname\n}}":                                                    "web1",
		`{{disk_key}}={{disk_id}}`:                                        "ID_WWN_WITH_EXTENSION=0x5000c500a0b1c2d3",
		`{"n":{{disk_bytes}}}`:                                            `{"n":1}`,
		`{{{name}}}`:                                                      "{web1}",
		`{{{{name}}}}`:                                                    "{{web1}}",
		`{{"{{"}}name}} {{ '{{' }}mac}}`:                                  "{{name}} {{mac}}",
		`{{file:linux}} {{tree:linux}}`:                                   "http://n/boot/file/" + p.Kernel.Digest + "/linux http://n/boot/tree/" + p.Kernel.Digest,
	} {
		if want == "" {
			want = text
		}
		p.Answers[0].Text = text
		got, err := p.Expand(text, m, Values{Node: "http://n"}, disksOf(d))
		if err != nil || got != want {
			t.Errorf("%s becomes %q, %v", text, got, err)
		}
		if err := CheckProfile(p); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
	for text, want := range map[string]string{
		"a\nb {{nmae}}":   `line 2, column 3: {{nmae}}: unknown variable; valid variables are address, answers, disk, `,
		"{{Name}}":        `write {{"{{"}}Name}}`,
		"{{host-name}}":   "unknown variable",
		"x {{name":        "line 1, column 3: {{name is not closed by }}",
		"{{name} {{mac}}": "{{name is not closed by }}",
		"{{file:x}}":      `the profile has no file "x"`,
		"{{tree:}}":       `the profile has no file ""`,
		"{{fiel:linux}}":  "unknown variable",
	} {
		p.Answers[0].Text = text
		if err := CheckProfile(p); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestKernelLines(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		`quiet  ---`: "quiet ---",
		`"ds=nocloud-net;s=http://n/a/" autoinstall`:          "ds=nocloud-net;s=http://n/a/ autoinstall",
		`ds="nocloud;s=http://n/a/"`:                          "ds=nocloud;s=http://n/a/",
		`ignition.config.url=http://h/i?uuid=1&mac=2`:         "ignition.config.url=http://h/i?uuid=1&mac=2",
		`ip=[fd00::5]::[fd00::1]:64::eth0:none memmap=4G!12G`: "ip=[fd00::5]::[fd00::1]:64::eth0:none memmap=4G!12G",
		`initrd=initrd root=/dev/ram0`:                        "root=/dev/ram0",
		`dyndbg="file a.c +p; file b.c +p"`:                   `dyndbg="file a.c +p; file b.c +p"`,
		`"dyndbg=file a.c +p" x`:                              `dyndbg="file a.c +p" x`,
		`a$b 'c' d\e (f) <g> *|^{h}`:                          `a$b 'c' d\e (f) <g> *|^{h}`,
		``:                                                    "",
	} {
		if got, err := KernelLine(args); err != nil || got != want {
			t.Errorf("%s becomes %q, %v", args, got, err)
		}
	}
	for args, want := range map[string]string{
		"a\nboot":                "character '\\n' at position 2",
		"a=ä":                    "character 'ä' at position 3",
		"a=${net0/mac}":          "iPXE would expand",
		"a ; chain http://x":     `treats ";"`,
		`x="a || b"`:             `treats "||"`,
		"a && b":                 `treats "&&"`,
		"a #b":                   `treats "#b"`,
		`a "b c`:                 "unclosed quote at position 3",
		`x="a  b"`:               "several spaces",
		"lpmos.node=https://1.2": "reserved for LPMOS",
		`"lpmos.node=x"`:         "reserved for LPMOS",
	} {
		if got, err := KernelLine(args); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %q, %v", args, got, err)
		}
	}
}

// FuzzKernelLine: iPXE treats nothing in a kernel command line as special, and the conversion is
// idempotent.
func FuzzKernelLine(f *testing.F) {
	for _, s := range []string{"", `a="b c" d`, `"a b" ""`, "a;b ;", "$ {", `""#x`, `"x"=" y"`} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, args string) {
		line, err := KernelLine(args)
		if err != nil {
			return
		}
		for _, word := range strings.Fields(line) {
			if word == "||" || word == "&&" || word == ";" || word[0] == '#' || strings.Contains(word, "${") || strings.HasPrefix(strings.Trim(word, `"`), "lpmos.") {
				t.Fatalf("%q becomes %q", args, line)
			}
		}
		if again, err := KernelLine(line); err != nil || again != line {
			t.Fatalf("%q becomes %q, and that %q, %v", args, line, again, err)
		}
	})
}

// A cluster with level 0 nodes accepts what they accept, with their wording.
func TestProfilesAreCheckedByTheClustersLevel(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(p *Profile){
		"braces of others": func(p *Profile) { p.Answers[0].Text = "{{.Names}}" },
		"quotes":           func(p *Profile) { p.Args = `"a=b"` },
		"an ISO": func(p *Profile) {
			p.Files = []ProfileFile{{Name: "cd.iso", Digest: strings.Repeat("cc", 32), SizeBytes: 1}}
		},
	} {
		b := installer()
		change(&b.Profile)
		r := newRig(t)
		r.refused(Invalid, b)
		r.must(RaiseLevel{Level: LevelRacks}, b)
		if r.s.Profile(b.Profile.Name) == nil {
			t.Errorf("%s: it is not there", name)
		}
	}
	b := installer()
	b.Profile.Answers[0].Text = "{{password}}"
	r := newRig(t)
	if _, err := r.do(b); err == nil || !strings.HasSuffix(err.Error(), "at byte 1: unknown variable {{password}}; use name, mac, serial, uuid, address, node, answers, up, and, if it erases, disk and disk_bytes; file:NAME for one of its files") {
		t.Errorf("at level 0 it says %v", err)
	}
}

// disksOf is the list with one disk, or with none.
func disksOf(d *wire.PlanDisk) []wire.PlanDisk {
	if d == nil {
		return nil
	}
	return []wire.PlanDisk{*d}
}
