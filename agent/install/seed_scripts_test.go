package install

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// system is a directory that stands for the root of an installed system.
type system struct {
	t    *testing.T
	root string
}

func newSystem(t *testing.T, userData string) system {
	testkit.Need(t, "/usr/bin/python3", "/usr/lib/python3/dist-packages/yaml")
	s := system{t, t.TempDir()}
	s.write(mergedUserData, userData)
	s.write("/etc/cloud/cloud.cfg", "system_info: {default_user: {name: debian}}")
	s.write("/etc/cloud/cloud.cfg.d/10_vendor.cfg", "system_info: {default_user: {name: admin}}")
	s.write("/etc/cloud/cloud.cfg.d/20_other.cfg", "datasource_list: [NoCloud]")
	s.write("/bin/cloud-init", "#! "+tool(t, "python3")+" -s\n")
	return s
}

func (s system) write(name, text string) {
	s.t.Helper()
	path := filepath.Join(s.root, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		s.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
		s.t.Fatal(err)
	}
}

// run runs a script of the vendor data with the system's files and programs.
func (s system) run(script string) string {
	s.t.Helper()
	inRoot := strings.NewReplacer("/var/lib/cloud", s.root+"/var/lib/cloud", "/etc/cloud", s.root+"/etc/cloud",
		"/etc/ssh", s.root+"/etc/ssh")
	return sh(s.t, "env", "PATH="+s.root+"/bin:/usr/bin:/bin", "sh", "-c", inRoot.Replace(script))
}

// byPyYAML returns a file as cloud-init's parser reads it, in JSON.
func (s system) byPyYAML(name string) string {
	s.t.Helper()
	const convert = `import json, sys, yaml; print(json.dumps(yaml.safe_load(open(sys.argv[1], "rb")), sort_keys=True), end="")`
	testkit.Need(s.t, "/usr/lib/python3/dist-packages/yaml")
	return sh(s.t, tool(s.t, "/usr/bin/python3"), "-c", convert, filepath.Join(s.root, name))
}

func TestTheKeysGetAnAccountBesideTheUsersOfTheUserData(t *testing.T) {
	t.Parallel()
	for given, want := range map[string]string{
		"users: [{name: ops}]":    `{"user": {"name": "admin"}, "users": [{"name": "ops"}]}`,
		"users: []":               `{"user": {"name": "admin"}, "users": []}`,
		"users: ops, default":     `{"users": "ops, default"}`,
		"users: {default: false}": `{"user": {"name": "admin"}, "users": {"default": false}}`,
		"user: bob\nusers: [ops]": `{"user": "bob", "users": ["ops"]}`,
		"users: [{name: admin, lock_passwd: false, ssh-authorized-keys: own}]": `{"users": [{"lock_passwd": false, "name": "admin", "ssh-authorized-keys": ["own", "k \"$(x)\" \u00fc"]}]}`,
		"runcmd: [x]": `{"runcmd": ["x"]}`,
	} {
		s := newSystem(t, "#cloud-config\n"+given+"\n")
		s.run(mergeHook([]string{`k "$(x)" ü`}))
		if got := s.byPyYAML(mergedUserData); got != want {
			t.Errorf("%q becomes\n%s, want\n%s", given, got, want)
		}
	}
	s := newSystem(t, "users: [ops]\n")
	s.run(mergeHook(nil))
	if got := s.byPyYAML(mergedUserData); got != `{"users": ["ops"]}` {
		t.Errorf("without keys, the users become %s", got)
	}
}

func TestVariablesStayTextInTheMetaData(t *testing.T) {
	t.Parallel()
	const text = "a: 'b' \"c\" #d {{ e }} \\n \u0085\u2028\uffff 世界 🙂"
	g := grantFor(wire.Manifest{SizeBytes: 1}, 1, wire.Contents{})
	g.Plan.FirstBoot.UserData = "## template: jinja\n"
	g.Plan.FirstBoot.Values = map[string]string{"serial": "0012", "labels.a.b": text, "labels.on": "yes"}
	s := newSystem(t, "")
	s.write("meta-data", documents(g, "")["meta-data"])
	var meta struct {
		Hostname string
		Keys     []string `json:"public-keys"`
		LPMOS    struct {
			Serial string
			Labels map[string]string
		}
	}
	if err := json.Unmarshal([]byte(s.byPyYAML("meta-data")), &meta); err != nil {
		t.Fatal(err)
	}
	if meta.Hostname != "node1" {
		t.Errorf("ds.meta_data.hostname is %q", meta.Hostname)
	}
	if v := meta.LPMOS; len(meta.Keys) != 1 || v.Serial != "0012" || v.Labels["a.b"] != text || v.Labels["on"] != "yes" {
		t.Errorf("cloud-init reads %+v", meta)
	}
}

// The journey grows a real ext4 volume. These are the commands for the other kinds.
func TestEachKindOfRootOnLVMGrowsOnce(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ filesystem, pool, want string }{
		{"xfs", "", "pvresize /dev/sda4\nlvextend -l +7 /dev/mapper/vg-root\nxfs_growfs /\n"},
		{"btrfs", "thin", "pvresize /dev/sda4\nlvextend -l +100%FREE vg/thin\nlvextend -l +7 /dev/mapper/vg-root\nbtrfs filesystem resize max /\n"},
	} {
		s := newSystem(t, "")
		s.write("/bin/findmnt", "#!/bin/sh\ncase $2 in SOURCE) echo /dev/mapper/vg-root ;; *) echo "+c.filesystem+" ;; esac")
		s.write("/bin/lvm", `#!/bin/sh
case $4 in
  vg_name) echo '  vg' ;; pv_name) echo '  /dev/sda4' ;; vg_free_count) echo '  7' ;; pool_lv) echo '  `+c.pool+`' ;;
  *) echo "$*" | sed 's/ --config.*//' ;;
esac`)
		for _, name := range []string{"xfs_growfs", "btrfs"} {
			s.write("/bin/"+name, "#!/bin/sh\necho "+name+` "$@"`)
		}
		if got := s.run(growHook); got != c.want {
			t.Errorf("a root of %s gets\n%s", c.filesystem, got)
		}
		if again := s.run(growHook); again != "" {
			t.Errorf("the second boot runs\n%s", again)
		}
	}
}
