package cloudinit

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/lpmos/lpmos/agent/plain/textfile"
)

const (
	plainConfig    = "#cloud-config\n"
	templateConfig = "## template: jinja\n#cloud-config\n"
)

func twoFiles(site, web string) []File {
	return []File{{"shared/site.yaml", site}, {"web.yaml", web}}
}

func mustCombine(t *testing.T, site, web string) string {
	t.Helper()
	message, err := Combine(twoFiles(site, web))
	if err != nil {
		t.Fatal(err)
	}
	return message
}

// Stored presets are compared with these bytes.
func TestCombinedMessage(t *testing.T) {
	t.Parallel()
	want := `Content-Type: multipart/mixed; boundary="lpmos-next-file"
MIME-Version: 1.0

--lpmos-next-file
Content-Type: text/cloud-config
Content-Disposition: attachment; filename=001-site.yaml
Content-Transfer-Encoding: 7bit
Merge-Type: list(append)+dict(no_replace,recurse_list)+str()

#cloud-config
packages: [vim]

--lpmos-next-file
Content-Type: text/x-shellscript
Content-Disposition: attachment; filename=002-web.yaml
Content-Transfer-Encoding: base64
Merge-Type: list(append)+dict(no_replace,recurse_list)+str()

IyEvYmluL3NoCmVjaG8gw6Q=

--lpmos-next-file--
`
	if got := mustCombine(t, plainConfig+"packages: [vim]\n", "#!/bin/sh\necho ä"); got != want {
		t.Errorf("got:\n%s", got)
	}
	const ignition = `{"ignition": {"version": "3.3.0"}}`
	if got, err := Combine([]File{{"a.ign", ignition}}); got != ignition || err != nil {
		t.Errorf("one file became %q, %v", got, err)
	}
}

// aliasBomb expands to over 100,000 values.
func aliasBomb() string {
	text := plainConfig + "k0: &k0 {a: 1}\n"
	for i := range 15 {
		text += fmt.Sprintf("k%d: &k%[1]d {a: *k%d, b: *k%[2]d}\n", i+1, i)
	}
	return text
}

// combineCases have the end of the expected error, or none.
var combineCases = []struct{ site, web, want string }{
	{plainConfig + "packages: [a]\napt: {proxy: p}", plainConfig + "packages: [b]\napt: {conf: c}", ""},
	{plainConfig + "package_update: yes\nlocale: 'C'", plainConfig + "package_update: true\nlocale: C", ""},
	{plainConfig + "users: [default, {name: a, shell: sh}]", plainConfig + "users: [{shell: sh, name: a}, default, b]", ""},
	{plainConfig + "ntp:\n", plainConfig + "ntp:\n", ""},
	{plainConfig + "packages: [a]\nntp: {servers: [a]}", plainConfig + "packages:\n# - b\nntp: {servers: }", ""},
	{plainConfig + "write_files: [{path: /a, content: x}]", plainConfig + "write_files: [{path: /a, content: z, append: true}]", ""},
	{plainConfig + "write_files: [{path: /a, append: true, defer: true}]", plainConfig + "write_files: [{path: /a, content: z}]", ""},
	{plainConfig + "write_files: [{path: /a, permissions: '0644'}]", plainConfig + "write_files: [{path: /a, owner: root, permissions: 0644}]", ""},
	{templateConfig + "write_files: [{path: /a, content: '{{ distro }}'}]", templateConfig + "write_files: [{path: /a, content: '{{ distro }}'}]", ""},
	{templateConfig + "{% if distro %}\nmounts: [[a, /srv]]\n{% endif %}", templateConfig + "{% if not distro %}\nmounts: [[b, /srv]]\n{% endif %}", ""},
	{plainConfig + "mounts: [[a, none, swap], [b, /srv], [c]]", plainConfig + "mounts: [[d, none, swap], [b, /srv], [e, null]]", ""},
	{plainConfig + "fs_setup: [{device: a, partition: 1}, {device: b, partition: auto}]",
		plainConfig + "fs_setup: [{device: a, partition: 2}, {device: b, partition: auto, label: x}]", ""},
	{plainConfig + "apt: {primary: [{arches: [default], uri: a}]}", plainConfig + "apt: {primary: [{arches: [arm64], uri: b}]}", ""},
	{plainConfig + "# nothing yet\n", "#!/bin/sh\ncat <<E\n--lpmos-next-file--\nmerge_how: x\nE\r", ""},
	{plainConfig + "locale: C", templateConfig + "{% if v1.x %}\ntimezone: A\n{% else %}\ntimezone: B\n{% endif %}\n", ""},
	{plainConfig + "runcmd: [a]", templateConfig + "runcmd: ['{{ v1.x }}']", ""},

	{plainConfig + "timezone: UTC", plainConfig + "\ntimezone: CET",
		`web.yaml, line 3: "timezone" is also defined in shared/site.yaml, line 2, with a different value`},
	{plainConfig + "apt:\n  proxy: a # ü", plainConfig + "apt: {proxy: b}", `line 2: "apt.proxy" is also defined in shared/site.yaml, line 3`},
	{plainConfig + "x: &x {proxy: a}\napt: {<<: *x}", plainConfig + "apt: {proxy: b}", `"apt.proxy" is also defined`},
	{plainConfig + "password: '1'", plainConfig + "password: 1", "with a different value"},
	{plainConfig + "packages:", plainConfig + "packages: [a]", "where it is empty instead of a list"},
	{plainConfig + "write_files: [{path: /a/b, content: x}]", plainConfig + "write_files:\n- {path: /a//b, content: z}", `line 3: the file "/a/b"`},
	{plainConfig + "write_files: [{path: /a, content: x, append: true}]", plainConfig + "write_files: [{path: /a, content: z}]", `the file "/a"`},
	{plainConfig + "write_files: [{path: /a, defer: true}]", plainConfig + "write_files: [{path: /a, content: z, append: true}]", `the file "/a"`},
	{plainConfig + "write_files: [{path: /a, permissions: '0600'}]", plainConfig + "write_files: [{path: /a}]", `the file "/a"`},
	{plainConfig + "mounts: [[sdb, /srv]]", plainConfig + "mounts: [[sdc, /srv/]]", `the mount point "/srv"`},
	{plainConfig + "fs_setup: [{device: sdb.1, filesystem: xfs}]", plainConfig + "fs_setup: [{device: sdb, partition: 1}]", `the filesystem "sdb.1"`},
	{plainConfig + "apt: {primary: [{arches: [default], uri: a}]}", plainConfig + "apt: {primary: [{arches: [arm64, default], uri: b}]}", `mirror "default"`},
	{plainConfig + "groups: [a]", plainConfig + "groups: {b: [c]}", "where it is a list instead of a mapping"},
	{plainConfig + "users: [{name: a, groups: [x]}]", plainConfig + "users:\n- b\n- {name: a, groups: [y]}", `web.yaml, line 4: the user "a"`},
	{plainConfig + "users: [{name: a}]", plainConfig + "users: [{name: a, shell: sh}]", `the user "a"`},
	{plainConfig + "user: {name: a, shell: zsh}", plainConfig + "users: [{name: a, shell: sh}]", `the user "a"`},
	{plainConfig + "chpasswd: {users: [{name: a, password: x}]}", plainConfig + "chpasswd: {users: [{name: a, password: z}]}", `the user "a"`},
	{plainConfig + "disk_setup: {/dev/sdb: {layout: [50]}}", plainConfig + "disk_setup: {/dev/sdb: {layout: [50]}}", "would change their meaning"},
	{plainConfig + "timezone: A", templateConfig + "{% if v1.x %}\ntimezone: A\n{% else %}\ntimezone: B\n{% endif %}\n", `web.yaml, line 6: "timezone"`},
	{templateConfig + "packages: {{ v1.x }}", plainConfig + "packages: [a]", "shared/site.yaml, line 3, and a template's value cannot be compared"},

	{plainConfig + "merge_how: list(append)", plainConfig, "shared/site.yaml, line 2: a file with merge_how"},
	{plainConfig, templateConfig + "merge_type: list(append)", "web.yaml, line 3: a file with merge_how"},
	{plainConfig, " \n", "web.yaml is empty"},
	{plainConfig, "packages: [a]", "web.yaml, line 1: only files that start with"},
	{plainConfig, "#include\nhttp://192.0.2.1/a", "only files that start with"},
	{plainConfig, "#cloud-boothook\ntrue", "only files that start with"},
	{plainConfig, "#cloud-config-archive\n[]", "only files that start with"},
	{plainConfig, "MIME-Version: 1.0\n\n", "only files that start with"},
	{`{"ignition": {}}`, plainConfig, "Ignition and Talos take only one file"},
	{plainConfig, "version: v1alpha1\nmachine: {}", "Ignition and Talos take only one file"},
	{plainConfig, "#!/bin/sh\n# ü" + strings.Repeat("x", 50_000), "exceeds the limit of 65536"},
}

func TestCombineRefusesWhatWouldBeLost(t *testing.T) {
	t.Parallel()
	for _, c := range combineCases {
		_, err := Combine(twoFiles(c.site, c.web))
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%.80q and %.80q: got %v, want %q", c.site, c.web, err, c.want)
		}
	}
	_, err := Combine(slices.Repeat([]File{{"a", aliasBomb()}}, 12))
	if !strings.Contains(fmt.Sprint(err), "cannot be compared") {
		t.Errorf("many aliases: got %v", err)
	}
}

func TestConflictWithoutQuotes(t *testing.T) {
	t.Parallel()
	for _, form := range []string{"SECRET: %d", "apt: {SECRET: %d}", "users: [{name: SECRET, uid: %d}]", "password: SECRET%d",
		"write_files: [{path: /SECRET, content: a%d}]"} {
		_, err := Combine(twoFiles(plainConfig+fmt.Sprintf(form, 1), plainConfig+fmt.Sprintf(form, 2)))
		conflict, isConflict := errors.AsType[*Conflict](err)
		if !isConflict || strings.Contains(conflict.WithoutQuotes(), "SECRET") {
			t.Errorf("%s: got %v, want a conflict that can be told without the secret", form, err)
		}
	}
}

func TestChecksNameTheCombinedFile(t *testing.T) {
	t.Parallel()
	const site = plainConfig + "timezone: UTC\n"
	for web, want := range map[string]string{
		plainConfig + "# ü\npakages: [a]":         `part 2 (web.yaml), line 3: unknown key "pakages"`,
		plainConfig + "# ü\nruncmd: [":            "part 2 (web.yaml): line 3",
		plainConfig + "runcmd: [*other]":          "part 2 (web.yaml): line 2",
		plainConfig + "\n# \uFFFD":                "part 2 (web.yaml), line 3: a character is corrupted",
		templateConfig + "\nhostname: a":          "part 2 (web.yaml), line 4: hostname: every machine",
		"#!/bin/sh\necho {{ ds.meta_data.lpmos.a": "part 2 (web.yaml), line 2: {{ ds.meta_data.lpmos.a }} will not be substituted",
	} {
		message := mustCombine(t, site, web)
		warnings, err := CheckUserData(message)
		got := fmt.Sprint(err, warnings, OverridesOf(message).Warnings(Given{}))
		if !strings.Contains(got, want) || (err != nil && PartOf(err) != 2) {
			t.Errorf("%q: got %s, want %s", web, got, want)
		}
	}
	edited := strings.Replace(mustCombine(t, site, plainConfig+"locale: C"), "locale", "timezone", 1)
	warnings, err := CheckUserData(edited)
	const want = `part 2 (web.yaml), line 2: "timezone" is also defined in part 1 (site.yaml), line 2`
	if err != nil || len(warnings) != 1 || !strings.HasPrefix(warnings[0].Text, want) {
		t.Errorf("an edited message: got %v, %v", warnings, err)
	}
}

func TestChecksSeeEveryCombinedFile(t *testing.T) {
	t.Parallel()
	const key = "ssh-ed25519 AAAAC3 jürgen"
	message := mustCombine(t,
		plainConfig+"users: [default, {name: ops, ssh_authorized_keys: ["+key+"]}]\nsystem_info: {default_user: {name: admin}}\n"+
			"vendor_data: {enabled: true}\nfs_setup: [{device: /dev/sdb}]",
		templateConfig+"users: ['{{ ds.meta_data.lpmos.labels.team.upper() }}']\nsystem_info: {default_user: {shell: sh}}")
	names, _ := Users(message, false)
	if len(names) != 3 || names[0] != "admin" || names[1] != "ops" {
		t.Errorf("the users are %q", names)
	}
	if got := KeysIn(message); !slices.Equal(got, []string{key}) || !MayGiveLogin(message) {
		t.Errorf("the keys are %q", got)
	}
	if got := DiskKeys(message); !slices.Equal(got, []string{"fs_setup"}) {
		t.Errorf("the disk keys are %q", got)
	}
	if got := OverridesOf(message).PlaceOfVariable("labels.team"); got != "part 2 (web.yaml), " {
		t.Errorf("the variable is required in %q", got)
	}
	message = mustCombine(t, plainConfig+"vendor_data: {enabled: false}", plainConfig+"vendor_data: {prefix: sudo}")
	if !OverridesOf(message).RestrictsVendorData() {
		t.Error("a later part hides that vendor_data is disabled")
	}
}

func FuzzCombine(f *testing.F) {
	for _, c := range combineCases {
		f.Add("dir/a \"ü\"\n.yaml", c.site, c.web)
	}
	f.Fuzz(func(t *testing.T, name, site, web string) {
		if !utf8.ValidString(site + web) {
			t.Skip()
		}
		files := []File{{name, site}, {name, web}}
		message, err := Combine(files)
		if err != nil {
			return
		}
		if stored, err := textfile.Decode("message", []byte(message)); stored != message {
			t.Fatalf("storing changes %q: %v", message, err)
		}
		parts := multipart.NewReader(strings.NewReader(message), combinedBoundary)
		for i, file := range files {
			part, err := parts.NextRawPart()
			if err != nil {
				t.Fatalf("%q: %v", message, err)
			}
			var body io.Reader = part
			if part.Header.Get("Content-Transfer-Encoding") == "base64" {
				body = base64.NewDecoder(base64.StdEncoding, part)
			}
			text, err := io.ReadAll(body)
			if err != nil || string(text) != file.Text || !strings.HasPrefix(part.FileName(), orderPrefix(i+1)) {
				t.Errorf("%q became %q, named %q: %v", file.Text, text, part.FileName(), err)
			}
		}
	})
}
