package bootmenu

import (
	"maps"
	"strings"
	"testing"
)

// inEntry makes a menu whose only entry has these commands.
func inEntry(commands string) string { return "menuentry m {\n" + commands + "\n}\n" }

// holds makes a menu that tells the kernel y or n for each test.
func holds(tests ...string) string {
	var script string
	for _, test := range tests {
		script += "if " + test + "; then r=${r}y; else r=${r}n; fi\n"
	}
	return script + inEntry("linux /k $r")
}

const threeEntries = `
menuentry First --id one { linux /k 1; }
submenu 'More > less' --id=more {
	menuentry Inner { linux /k 2 $hidden $shared; }
	menuentry --class c "The other" --id two { linux /k 3 $chosen; }
}
menuentry Last { linux /k 4; }
`

// besideMenu are the other files in the folder of the menus in language.
var besideMenu = tree{
	"grubenv":   environment("saved_entry=Last", "# a=1", "opts=ro  quiet", "other=1"),
	"empty":     "",
	"sets.cfg":  "set sourced=yes\nfunction f { linux /k function; }",
	"inner.cfg": "set timeout=0\n" + inEntry("linux /k $hidden $shared"),
}

// language has menus and what they tell the kernel /k. A long test checks each of them with GRUB itself.
var language = map[string]struct{ menu, args string }{
	"quotes":             {inEntry(`linux /k 'a$b'c "d e" f\ g "\$h" i#j # comment`), `a$bc "d e" "f g" $h i#j`},
	"continued lines":    {inEntry("linux /k a \\\n b\\\nc \"d\\\ne\""), "a bc de"},
	"carriage returns":   {"a=1\r\n" + inEntry("linux /k ${a}b\r"), "1b"},
	"splitting":          {"a=' x  y '\n" + inEntry(`linux /k p${a}q $none "$a" $a`), `px yq " x  y " x y`},
	"an empty argument":  {inEntry(`linux /k a "$none" b`), "a  b"},
	"assignments split":  {"a='x y'; set b=$a; c=$a; set d=\"$a\"; unset a\n" + inEntry("linux /k $a $b $c $d"), "x x x y"},
	"a semicolon ends":   {inEntry("linux /k ds=nocloud;s=x"), "ds=nocloud"},
	"keywords as words":  {inEntry("linux /k if then fi done"), "if then fi done"},
	"elif":               {"if false; then a=1; elif ! true; then a=2\nelif true\nthen a=3; else a=4; fi\n" + inEntry("linux /k $a"), "3"},
	"for":                {"l='a b'; for x in $l c; do r=$r$x; done\n" + inEntry("linux /k $r"), "abc"},
	"functions":          {"function f\n{ r=$#$2$1; return 1; r=no; }\nf a b; s=$?\n" + inEntry(`if [ $s != 0 ]; then linux /k $r $1; fi`), "2ba m"},
	"set after an entry": {"a=1\n" + inEntry("linux /k $a") + "a=2", "2"},
	"the last linux":     {inEntry("linux /k 1\nlinux /k 2"), "2"},
	"strings":            {holds("[ a = a ]", "[ a != a ]", "test a == b", "[ a '<' b ]", "[ ]", `[ "" ]`, "[ $none = 1 ]", "[ -n $none ]", `[ -z "" ]`), "ynnyynyyy"},
	"numbers":            {holds("[ 10 -gt 9 ]", "[ 010 -eq 8 ]", "[ -1 -lt 0 ]", "[ 1 -ge 2 ]"), "yyyn"},
	"and, or, not":       {holds("[ a -o a = b -a a = b ]", `[ a "" ]`, "[ ! a = b ]", `[ ! ( a -o "" ) ]`, `[ ( "" -o a ) -a a ]`), "ynyny"},
	"files":              {holds("[ -f $prefix/empty ]", "[ -s $prefix/empty ]", "[ -s $prefix/grubenv ]", "[ -d $prefix ]", "[ -f $prefix ]", "[ -e $prefix/none ]"), "ynyynn"},
	"regexp":             {`regexp --set=a --set=2:b '^([^,]+),(.*)' hd0,gpt2; regexp --set=a '(z)' y` + "\n" + inEntry("linux /k $a $b"), "hd0 gpt2"},
	"load_env":           {"load_env\n" + inEntry("linux /k $opts $a $other"), "ro quiet 1"},
	"load_env of one":    {"load_env -f $config_directory/grubenv other\n" + inEntry("linux /k $opts $other"), "1"},
	"source":             {"source $prefix/none\nsource $prefix/sets.cfg\n" + inEntry("if [ $sourced ]; then f; fi"), "function"},
	"configfile":         {"hidden=a; shared=b; export shared\nconfigfile $prefix/inner.cfg\n" + inEntry("linux /k no"), "b"},
	"configfile returns": {"configfile $prefix/sets.cfg\n" + inEntry("linux /k a$sourced"), "a"},
	"no default":         {threeEntries, "1"},
	"default by number":  {"default=2" + threeEntries, "4"},
	"default too high":   {"default=3" + threeEntries, "1"},
	"default unknown":    {"default=gone" + threeEntries, "1"},
	"saved_entry":        {"load_env; set default=\"$saved_entry\"" + threeEntries, "4"},
	"a submenu":          {"default=1; hidden=a; shared=b; export shared" + threeEntries, "2 b"},
	"a way by numbers":   {"default='1>1'" + threeEntries, "3 more>two"},
	"a way by ids":       {"default='more>two'" + threeEntries, "3 more>two"},
	"a way by titles":    {"default='More >> less>The other'" + threeEntries, "3 more>two"},
	"an id in a submenu": {"default=two" + threeEntries, "1"},
}

func withMenu(menu string) *Volume {
	t := tree{"/grub/grub.cfg": "set timeout=0\n" + menu}
	for name, text := range besideMenu {
		t["/grub/"+name] = text
	}
	return volume("hd0,gpt1", "a", t)
}

func TestTheLanguageOfGRUB(t *testing.T) {
	t.Parallel()
	for name, c := range language {
		e, err := startMenu("pc", withMenu(c.menu))
		expect(t, name, "a:/k | BOOT_IMAGE=/k "+c.args, e, err)
	}
}

func TestGRUBFindsVolumes(t *testing.T) {
	t.Parallel()
	others := []*Volume{volume("hd0,gpt2", "b", tree{"/mark": ""}), volume("lvm/vg-root", "c", tree{})}
	for commands, want := range map[string]string{
		"search --no-floppy --fs-uuid --set=root --hint-bios=hd0,gpt1 --hint x B": "b:/k",
		"search -l -s root C-LABEL":              "c:/k",
		"search --file --set /mark":              "b:/k",
		"search.fs_uuid c root hd0,gpt1":         "c:/k",
		"search --fs-uuid b":                     "a:/k",
		"search --fs-uuid --set=root none":       "a:/k",
		"search -u --set=other b":                "a:/k",
		"set root=(hd0,2)":                       "b:/k",
		"set root=lvm/vg-root":                   "c:/k",
		"set root=hd1,gpt2":                      "not part of the image",
		"search --file --set=root /k":            "matches two volumes",
		"search --part-uuid --set=root anything": "unsupported search option",
	} {
		if strings.Contains(want, ":") {
			want += " | BOOT_IMAGE=/k"
		}
		e, err := startMenu("pc", append([]*Volume{withMenu(inEntry(commands + "\nlinux /k"))}, others...)...)
		expect(t, commands, want, e, err)
	}
	e, err := startMenu("pc", withMenu("search -u -s b\n"+inEntry("linux /k")), &Volume{Device: "hd0,gpt2", Unread: true})
	expect(t, "beside an encrypted volume", "not on any readable volume", e, err)
}

var doubtful = map[string]string{
	"":                                     "has no entries",
	"unset timeout\n" + threeEntries:       "waits for a key",
	"timeout=-1\n" + threeEntries:          "waits for a key",
	"superusers=root\n" + threeEntries:     "password",
	"save_env next_entry\n" + threeEntries: "only once",
	"default=2nd\n" + threeEntries:         "GRUB version",
	"default=\"one more\"\nmenuentry a { linux /k; }\nmenuentry \"one more\" { linux /k 5; }" + threeEntries: "GRUB version",
	"smbios --set=a\n" + threeEntries:      `"smbios"`,
	"while true; do true; done":            "loop",
	"for a in /boot/*; do true; done":      "wildcard",
	"[ /a -nt /b ]":                        "cannot evaluate the test",
	"if true; then true":                   "line 2",
	"\n\necho 'a":                          "line 4",
	"echo a | b":                           "line 2",
	"fi":                                   "line 2",
	inEntry("echo"):                        "does not boot Linux",
	inEntry("linux /gone"):                 "/gone, which does not exist",
	inEntry("linux /k\ninitrd /i /gone"):   "/gone, which does not exist",
	inEntry("initrd /i\nlinux /k"):         "without a kernel",
	inEntry(`linux /k 'a="b"'`):            "a quote or a backslash",
	inEntry("linux /k $net_default_mac"):   "$net_default_mac",
	inEntry("multiboot2 /xen.gz"):          "hypervisor",
	inEntry("chainloader +1"):              "another bootloader",
	inEntry("linux /k\ndevicetree /i"):     `"devicetree"`,
	holds("cpuid -l"):                      "depends on the machine",
	holds("true", "loadfont a", "true"):    "depends on the machine",
	"function f { f; }; f":                 "nested too deeply",
	"source $prefix/grub.cfg":              "nested too deeply",
	strings.Repeat("if ", 10_000):          "unsupported syntax",
	strings.Repeat("#", maxText):           "larger than 256 KiB",
	"a=x" + strings.Repeat("\na=$a$a", 64): "too many steps",
	"l='1 2 3 4 5 6 7 8 9'\n" + strings.Repeat("for a in $l; do ", 12) + "true" + strings.Repeat("; done", 12): "too many steps",
	strings.Repeat("if loadfont a; then true; fi\n", 9) + threeEntries:                                         "too many hardware-dependent conditions",
}

func TestWhatIsInDoubtIsRefused(t *testing.T) {
	t.Parallel()
	for menu, want := range doubtful {
		e, err := startMenu("pc", withMenu(menu))
		expect(t, menu[:min(len(menu), 80)], want, e, err)
	}
}

func FuzzGRUB(f *testing.F) {
	for _, c := range language {
		f.Add(c.menu, "")
	}
	f.Add("load_env\nblscfg", "title a\nlinux /k\ninitrd /i $tuned_initrd\noptions $opts a")
	f.Add("load_env -f /loader/entries/a-1.conf\nsearch -f -s a /k\n"+threeEntries, environment("default=1"))
	f.Fuzz(func(t *testing.T, menu, other string) {
		v := withMenu(menu)
		maps.Copy(v.Files.(*files).tree, tree{"/loader/entries/a-1.conf": other})
		e, err := startMenu("efi", v)
		if err == nil && (!e.Kernel.exists() || !strings.HasPrefix(e.Args, "BOOT_IMAGE=")) {
			t.Errorf("it starts %s", outcome(e, err))
		}
	})
}
