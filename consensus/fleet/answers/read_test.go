package answers

import (
	"slices"
	"strings"
	"testing"
)

var readCases = map[string]struct {
	boot  Boot
	files []File
	want  string
}{
	"the named file": {Boot{Start: "inst.ks={{ answers }}/old.cfg"}, []File{{"ks.cfg", ""}, {"old.cfg", ""}}, "old.cfg"},
	"no URL":         {Boot{Start: "quiet ks.cfg"}, []File{{"ks.cfg", ""}}, ""},
	"a URL in a comment": {Boot{Start: "#!ipxe\n  # chain {{answers}}a\nchain {{answers}}b"},
		[]File{{"a", ""}, {"b", ""}}, "b"},
	"an include of an include": {Boot{Start: "{{answers}}a"},
		[]File{{"c", "{{answers}}a"}, {"b", "#include {{answers}}c"}, {"a", "%include {{answers}}b"}, {"d", ""}}, "a b c"},
	"a relative include": {Boot{Start: "url={{answers}}a.cfg"},
		[]File{{"a.cfg", "d-i preseed/include string b.cfg ./c.cfg"}, {"b.cfg", ""}, {"c.cfg", ""}}, "a.cfg b.cfg c.cfg"},
	"a file of the installer's own": {Boot{Start: "{{answers}}old.cfg"},
		[]File{{"old.cfg", "cp /run/install/ks.cfg anaconda-ks.cfg"}, {"ks.cfg", ""}}, "old.cfg"},
	"a directory for cloud-init": {Boot{Start: "ds=nocloud;s={{answers}}"},
		[]File{{"user-data", ""}, {"meta-data", ""}, {"other.yaml", ""}}, "user-data meta-data"},
	"a directory with one file": {Boot{Start: "config={{answers}}"}, []File{{"any.json", ""}}, "any.json"},
	"a directory in a variable": {Boot{Start: "set base {{answers}}\nchain ${base}/a.cfg"},
		[]File{{"a.cfg", ""}, {"b.cfg", ""}}, "a.cfg"},
	"a name from a label": {Boot{Start: "{{answers}}{{label:role}}.cfg", Values: map[string]string{"label:role": "db"}},
		[]File{{"web.cfg", ""}, {"db.cfg", ""}}, "db.cfg"},
	"a name that the machine does not tell": {Boot{Start: "{{answers}}{{mac}}.cfg", Values: map[string]string{}},
		[]File{{"a.cfg", ""}, {"b.cfg", ""}}, ""},
	"a name without a machine": {Boot{Start: "{{answers}}{{label:role}}.cfg"},
		[]File{{"web.cfg", ""}, {"db.cfg", ""}, {"late.sh", ""}}, "web.cfg db.cfg"},
	"an ISO": {Boot{ISOs: []string{"live.iso"}}, []File{{"a", ""}, {"b", ""}}, "a b"},
	"Proxmox": {Boot{Start: "proxmox-start-auto-installer", ISOs: []string{"proxmox.iso"}},
		[]File{{"answer.toml", `source = "from-iso"`}, {"proxmox-first-boot", ""}, {"old.toml", ""}}, "answer.toml proxmox-first-boot"},
	"Proxmox without a first-boot script": {Boot{Start: "proxmox-start-auto-installer", ISOs: []string{"proxmox.iso"}},
		[]File{{"answer.toml", `# source = "from-iso"`}, {"proxmox-first-boot", ""}}, "answer.toml"},
	"Proxmox by hand": {Boot{Start: "quiet", ISOs: []string{"proxmox.iso"}}, []File{{"answer.toml", ""}}, ""},
}

func TestWhichAnswerFilesAnInstallerReads(t *testing.T) {
	t.Parallel()
	for name, c := range readCases {
		if got := strings.Join(c.boot.Read(c.files), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, c := range readCases {
		f.Add(c.boot.Start, c.files[0].Name, c.files[0].Text)
	}
	f.Fuzz(func(t *testing.T, start, name, text string) {
		files := []File{{name, text}, {name + "2", text}}
		got := Boot{Start: start, Values: map[string]string{"name": text}}.Read(files)
		isUnknown := func(read string) bool { return read != name && read != name+"2" }
		if len(got) > len(files) || slices.ContainsFunc(got, isUnknown) {
			t.Errorf("got %q, want each of the files at most once", got)
		}
		if len(got) > 0 && !strings.Contains(start, "answers") {
			t.Errorf("got %q, want none without a URL", got)
		}
	})
}
