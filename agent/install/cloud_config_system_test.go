//go:build system

package install

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/lpmos/lpmos/agent/mount"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
)

//tier:no-qemu
func TestTheSeedReachesTheRootOfBothHalvesOfAMirror(t *testing.T) {
	testkit.NeedRoot(t)
	testkit.Need(t, "sgdisk", "mkfs.ext4", "mkfs.xfs", "python3")
	const start, size, label = 2 * mib, 304 * mib, "system_u:object_r:etc_t:s0"
	// The folder "root" stands for a btrfs subvolume.
	for filesystem, top := range map[string]string{"ext4": "root", "xfs": "."} {
		t.Run(filesystem, func(t *testing.T) {
			dir := t.TempDir()
			sh(t, "unshare", "--mount", "sh", "-ec", `cd "$1"; truncate -s 300M fs; mkfs.$2 -q fs
				mkdir mounted; mount -o loop fs mounted; mkdir -p mounted/$3/etc/cloud/cloud.cfg.d
				python3 -c "import os; os.setxattr('mounted/$3/etc/cloud/cloud.cfg.d', 'security.selinux', b'$4')"; umount mounted
				truncate -s 308M image; sgdisk -n1:2M:+304M image; dd if=fs of=image bs=1M seek=2 conv=notrunc,sparse`,
				"sh", dir, filesystem, top, label)
			image, err := os.ReadFile(dir + "/image")
			must(t, err)
			src, s := newSource(t, image, 512), newServer(t, 512, 320*mib, 320*mib)
			g := s.plain(src)
			g.Plan.Layout = wire.Layout{}
			g.Plan.AlsoErase = []wire.PlanDisk{s.disks[1].planned()}
			g.Plan.Storage = &wire.Storage{Mirror: &wire.Mirror{Second: s.disks[1].ID(),
				Arrays: []wire.SystemArray{{Name: "root", Partition: 1, SizeBytes: size}}}}
			g.Plan.FirstBoot.Root = &wire.IgnitionPlace{Partition: 1, Filesystem: filesystem}
			g.Plan.FirstBoot.UserData = "#!/bin/sh\ndatasource_list: [Ec2]\necho 'é' \"$x\"\n"
			opt := s.options(g, src)
			opt.Open = func(c Candidate) (Device, error) { return OpenDevice(c.Path, 512) }
			opt.Disks = func() (list []Candidate, _ error) {
				for _, d := range s.disks {
					list = append(list, Candidate{Disk: d.Disk, Path: d.file.Name()})
				}
				return list, nil
			}
			must(t, Run(t.Context(), opt))

			if !bytes.Equal(s.disks[0].bytes(start, 300*mib), s.disks[1].bytes(start, 300*mib)) {
				t.Fatal("the halves of the mirror differ")
			}
			second := mount.Volume{Disk: s.disks[1].file.Name(), Start: start, Size: size, Kind: filesystem}
			must(t, second.Edit(func(root *os.Root) error {
				f, err := root.Open(filepath.Join(top, cloudConfigFile))
				must(t, err)
				info, err := f.Stat()
				must(t, err)
				got := make([]byte, len(label))
				_, err = syscall.Getxattr(fmt.Sprint("/proc/self/fd/", f.Fd()), "security.selinux", got)
				if err != nil || string(got) != label || info.Mode() != 0o600 {
					t.Errorf("the file has the mode %v and the label %q (%v)", info.Mode(), got, err)
				}
				var config struct {
					List       []string                  `yaml:"datasource_list"`
					Datasource map[string]map[string]any `yaml:"datasource"`
				}
				must(t, yaml.NewDecoder(f).Decode(&config))
				noCloud := config.Datasource["NoCloud"]
				if config.List[0] != "NoCloud" || noCloud["user-data"] != g.Plan.FirstBoot.UserData || len(noCloud) != 5 {
					t.Errorf("got the configuration %+v", config)
				}
				return f.Close()
			}))
		})
	}
}
