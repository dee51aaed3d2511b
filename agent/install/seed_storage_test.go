package install

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/storage"
	"github.com/lpmos/lpmos/agent/wire"
)

func TestTheSeedInstallsTheProgramForDisksOnce(t *testing.T) {
	t.Parallel()
	g := grantFor(wire.Manifest{SizeBytes: 1}, 1, wire.Contents{})
	g.Plan.Storage = &wire.Storage{Data: []wire.DataSet{{Name: "srv", Volumes: []wire.DataVolume{{Filesystem: "xfs", Mount: "/ü'$(x)"}}}}}
	s := newSystem(t, "")
	parts := mimeParts(t, documents(g, "")["vendor-data"])
	if len(parts) != 5 || parts[2].Type != "text/cloud-boothook" {
		t.Fatalf("got %d parts of vendor data, want 5 with a boot hook as the third", len(parts))
	}
	s.write("/bin/systemctl", "#!/bin/sh\necho \"$@\"")
	s.write("/bin/sync", "#!/bin/sh\n")
	s.write("hook", strings.NewReplacer(" /etc/", " "+s.root+"/etc/", " /usr/", " "+s.root+"/usr/", "=/var/", "="+s.root+"/var/").Replace(parts[2].Content))
	hook := ". " + s.root + "/hook"

	if got := s.run(hook); !strings.Contains(got, "enable "+storage.MountUnit+" "+storage.ReportUnit) {
		t.Errorf("the first boot runs\n%s", got)
	}
	for _, want := range storage.Files(*g.Plan.Storage, homes(g), "") {
		path := filepath.Join(s.root, want.Path)
		data, _ := os.ReadFile(path)
		info, err := os.Stat(path)
		if err != nil || string(data) != want.Data || int(info.Mode()) != want.Mode {
			t.Errorf("%s is not as planned: %v", want.Path, err)
		}
	}
	if got := s.run(hook); got != "start "+storage.MountUnit+"\n" {
		t.Errorf("the second boot runs\n%s", got)
	}
}
