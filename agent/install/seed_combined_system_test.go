//go:build system

package install

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/cloudinit"
)

//tier:no-qemu
func TestCombinedUserDataTakesEffect(t *testing.T) {
	testkit.Guests(t, 1)
	guests := map[string]guest{"Debian 12": {release: "bookworm"}, "Debian 13": {release: "trixie"}}
	if dir := testkit.SuppliedCloudInit(t); dir != "" {
		guests["supplied"] = guest{"bookworm", dir}
	}
	for name, guest := range guests {
		t.Run(name, func(t *testing.T) { testCombinedUserData(t, guest) })
	}
}

// The node calls Preset.Add for every install. The install repeats one of the preset's files, which must run once.
//
//tier:no-qemu
func TestUserDataOfPresetAndInstallTakesEffect(t *testing.T) {
	testkit.Guests(t, 1)
	combine := func(files ...cloudinit.File) string {
		text, err := cloudinit.Combine(files)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	script := cloudinit.File{Name: "z.sh", Text: "#!/bin/sh\necho script of Zürich >>/order\n"}
	site := cloudinit.File{Name: "site.yaml", Text: "#cloud-config\napt: {http_proxy: 'http://127.0.0.1:3128'}\n" +
		"users: [default, {name: ops}]\nruncmd: [echo site >>/order]\n"}
	web := cloudinit.File{Name: "web.yaml", Text: "#cloud-config\nusers: [{name: web}]\nruncmd: [echo web >>/order]\n"}
	userData, err := cloudinit.Preset{Name: "site", UserData: combine(site, script)}.Add(combine(web, script))
	if err != nil {
		t.Fatal(err)
	}
	for _, release := range []string{"bookworm", "trixie"} {
		t.Run(release, func(t *testing.T) {
			c := newContainer(t, guest{release: release}, wire.FirstBoot{UserData: userData})
			c.boot()
			c.wantResult("ok")
			if got, want := c.read("/order"), "script of Zürich\nsite\nweb\n"; got != want {
				t.Errorf("the commands wrote %q, want %q", got, want)
			}
			for file, texts := range map[string][]string{
				"/etc/apt/apt.conf.d/90cloud-init-aptproxy": {":3128"},
				"/etc/passwd":                       {"\nops:", "\nweb:"},
				"/home/debian/.ssh/authorized_keys": {userKey},
			} {
				for _, want := range texts {
					if got := c.read(file); !strings.Contains(got, want) {
						t.Errorf("%s is %q, want %q in it", file, got, want)
					}
				}
			}
		})
	}
}

// testCombinedUserData boots files whose names sort against their order, and of which one script fails.
func testCombinedUserData(t *testing.T, guest guest) {
	ownKey := strings.TrimSpace(newHostKey().public)
	defaultUser := "{name: debian, ssh_authorized_keys: [" + ownKey + "]}"
	userData, err := cloudinit.Combine([]cloudinit.File{
		{Name: "site.yaml", Text: "#cloud-config\napt: {http_proxy: 'http://127.0.0.1:3128'}\nusers: [" + defaultUser + ", {name: ops}]\n" +
			"write_files: [{path: /site, content: Zürich}]\nruncmd: [set -e, echo site >>/order]\n"},
		{Name: "z.sh", Text: "#!/bin/sh\necho z >>/order\nexit 1"},
		{Name: "rôle web.yaml", Text: "#cloud-config\napt: {https_proxy: 'http://127.0.0.1:3129'}\nusers: [" + defaultUser + ", {name: web}]\n" +
			"write_files: [{path: /web, content: web}]\nruncmd: [&echo echo web >>/order, *echo]\n"},
		{Name: "later.yaml", Text: "#cloud-config\n# nothing yet\n"},
		{Name: "rack.yaml", Text: "## template: jinja\n#cloud-config\nruncmd: ['echo {{ ds.meta_data.lpmos.labels.rack }} 世界 >>/order']\n"},
		{Name: "名前.sh", Text: "## template: jinja\n#!/bin/sh\necho name {{ ds.meta_data.hostname }} >>/order\n"},
		{Name: "a.sh", Text: "#!/bin/sh\necho ä >>/order\n"},
	})
	if err != nil {
		t.Fatal(err)
	}
	c := newContainer(t, guest, wire.FirstBoot{UserData: userData, Values: map[string]string{"labels.rack": "r7"}})
	c.boot()
	c.wantResult("failed scripts_user")
	if got, want := c.read("/order"), "z\nname web\nä\nsite\nweb\nweb\nr7 世界\n"; got != want {
		t.Errorf("the commands wrote %q, want %q", got, want)
	}
	for file, texts := range map[string][]string{
		"/site": {"Zürich"},
		"/web":  {"web"},
		"/etc/apt/apt.conf.d/90cloud-init-aptproxy": {":3128", ":3129"},
		"/etc/passwd":                       {"\nops:", "\nweb:"},
		"/home/debian/.ssh/authorized_keys": {ownKey, userKey},
	} {
		for _, want := range texts {
			if got := c.read(file); !strings.Contains(got, want) {
				t.Errorf("%s is %q, want %q in it", file, got, want)
			}
		}
	}
}
