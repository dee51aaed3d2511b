//go:build system

package journey

import (
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestRescueOverSSH(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "mkfs.ext4", "mkfs.xfs")
	o := secureBoot
	o.Disks = 4
	r := newRack(t, o)
	m, key := r.state().Machines[0], newKey(t)
	r.do(shell(`truncate -s 1G "$1" "$2"; mkfs.ext4 -q "$1"; mkfs.xfs -q "$2"`, m.Disks[2].Path, m.Disks[3].Path))
	r.run(r.lpmos("preset", "add", "ops", "--ssh-keys", key.file+".pub"))
	r.run(r.lpmos("machine", "add", "broken", "--mac", m.MAC))
	r.run(r.lpmos("machine", "boot", "broken", "rescue"))
	r.powerOn(m.Name)
	var shown types.Machine
	r.await("the rescue system has reported", func() bool {
		r.call("GET", "/api/v1/machines/broken", nil, &shown)
		return shown.Rescue != nil
	})
	_, fingerprint, _ := strings.Cut(shown.Rescue.Fingerprints[0], " ")
	r.expect(r.lpmos("machine", "show", "broken"), 0, shown.Rescue.Text, fingerprint)

	ssh := func(key sshKey, script string) *exec.Cmd {
		options := []string{"-t", strconv.Itoa(r.state().Nodes[0].PID), "-n", "ssh", "-tt", "-F", "/dev/null", "-i", key.file,
			"-o", "BatchMode=yes", "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null"}
		return exec.CommandContext(r.ctx, "nsenter", slices.Concat(options, strings.Fields(shown.Rescue.Text)[1:], []string{script})...)
	}
	r.expect(r.machineSSH(key, "broken", "echo user $(id -u); exit 3"), 3, "user 0")
	r.expect(ssh(newKey(t), "true"), 255, "Permission denied (publickey)")
	r.expect(ssh(key, `set -e
		dropbearkey -y -f /etc/dropbear/key
		mdadm --create /dev/md0 --run --assume-clean -l 1 -n 2 /dev/vda /dev/vdb
		lvm vgcreate data /dev/md0; lvm lvcreate -L 8M -n srv data; vgchange -an; mdadm --stop /dev/md0
		mdadm --assemble --scan; vgchange -ay; test -b /dev/data/srv
		echo key | cryptsetup luksFormat -q --pbkdf pbkdf2 --pbkdf-force-iterations 1000 --offset 8192 /dev/data/srv
		echo key | cryptsetup open /dev/data/srv srv; test -b /dev/mapper/srv
		e2fsck -fn /dev/vdc; xfs_repair /dev/vdd
		for disk in vdc vdd; do mount /dev/$disk /mnt; umount /mnt; done`), 0, fingerprint)
}
