//go:build system

package journey

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/backup"
	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images/bootimage"
	"github.com/lpmos/lpmos/ui/api/client"
)

// judgesInit lets smartctl and nvme-cli look at the disks beside the agent. They say on the console
// what they find, in lines such as "judge SERIAL: temperature.current = 31".
const judgesInit = `#!/bin/busybox sh
b=/bin/busybox
say() { $b sed "s/^json\.//; s/[\";,]//g; s/^ *//; s/^/judge $1: /" | $b grep -E "$2" >/dev/ttyS0; }
(
  until [ -e /dev/nvme0n1 -a -e /dev/sda -a -e /dev/sdb ]; do $b sleep 1; done
  until [ -e /sys/class/net/eth0 ] && $b ifconfig eth0 | $b grep -q 'inet addr'; do $b sleep 1; done
  $b sleep 10 # the agent's banner would run into these lines
  for disk in /dev/nvme0n1 /dev/sda /dev/sdb; do
    /usr/sbin/smartctl -a --json=g $disk >/tmp/said
    serial=$($b sed -n 's/^json.serial_number = "\(.*\)";/\1/p' /tmp/said)
    say "$serial" ': (smart_status.passed|smart_support.available|temperature.current|power_on_time.hours) ' </tmp/said
  done
  /usr/sbin/nvme smart-log -o json /dev/nvme0 | $b sed 's/ *: */ = /' | say nvme-cli 'critical_warning =|: temperature =|percent_used|media_errors|power_on_hours'
  echo 'the judges are done' >/dev/ttyS0
) &
exec /agent
`

// judgesArchive writes, as a cpio archive, the judges with their libraries, and an init that starts them.
const judgesArchive = `cd "$1"; cp "$2" agent; PATH=$PATH:/usr/sbin
mkdir -p bin; cp "$(command -v busybox)" bin/
for judge in /usr/sbin/smartctl /usr/sbin/nvme; do cp -L --parents $judge $(ldd $judge | grep -o '/[^ ]*') .; done
find . | cpio --quiet -o -H newc -R 0:0 | zstd -q -1 >"$3"`

// bootImageWithJudges returns the file of a boot image whose initramfs has the judges appended.
func bootImageWithJudges(t *testing.T) string {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	tree, out := t.TempDir(), t.TempDir()
	must(os.WriteFile(filepath.Join(tree, "init"), []byte(judgesInit), 0o755))
	must(shell(judgesArchive, tree, testkit.Made(t, "bin/lpmos-agent"), filepath.Join(out, "judges")))
	judges, err := os.ReadFile(filepath.Join(out, "judges"))
	must(err)

	sources, err := bootimage.ReadSources()
	must(err)
	files := fstest.MapFS{}
	for i, source := range sources {
		data, err := fs.ReadFile(bootimage.Files(), source.File)
		if err != nil {
			continue // a part of another file
		}
		if source.File == bootimage.Initrd {
			data = append(data, judges...)
			sum := sha256.Sum256(data)
			sources[i].SHA256 = hex.EncodeToString(sum[:])
		}
		files[source.File] = &fstest.MapFile{Data: data}
	}
	list, err := json.Marshal(sources)
	must(err)
	files[bootimage.Sources] = &fstest.MapFile{Data: list}
	image, err := bootimage.New(files, bootimage.Stamp{Version: "with judges"})
	must(err)
	var archive bytes.Buffer
	must(image.Export(&archive))
	path := filepath.Join(out, "boot-image.zip")
	must(os.WriteFile(path, archive.Bytes(), 0o644))
	return path
}

// onSwitch runs a program in the network namespace that holds the rack's taps.
func (r *rack) onSwitch(args ...string) *exec.Cmd {
	enter := []string{"-t", strconv.Itoa(r.state().PID), "-n"}
	return exec.CommandContext(r.t.Context(), "nsenter", append(enter, args...)...)
}

// startLLDPD announces the switch leaf-7 on a tap, every second, until stop is called.
func (r *rack) startLLDPD(tap string) (stop func()) {
	config := filepath.Join(r.dir, "lldpd.conf")
	r.do(os.WriteFile(config, []byte("configure system hostname leaf-7\nconfigure lldp tx-interval 1\nconfigure lldp tx-hold 30\n"), 0o644))
	// It gets a /run of its own, and ends with the shell, which is the first process of its namespace. A
	// process that changes its user, as lldpd does, is not killed with its parent.
	lldpd := r.onSwitch("unshare", "--pid", "--mount", "--kill-child", "sh", "-ec",
		`mount -t tmpfs none /run; cp "$2" /run/lldpd.conf; /usr/sbin/lldpd -d -I "$1" -O /run/lldpd.conf & wait`, "sh", tap, config)
	r.inBackground(lldpd)
	return func() { r.do(lldpd.Process.Kill()) }
}

// stored waits until the node's record of a machine is as wanted.
func (r *rack) stored(mac, what string, wanted func(*fleet.Machine) bool) (m *fleet.Machine) {
	r.t.Helper()
	node := client.AtTheNode(r.well().DataDir())
	r.await(what, func() bool {
		var saved bytes.Buffer
		r.do(node.Backup(r.ctx, &saved))
		_, state, err := backup.ReadPlain(bytes.NewReader(saved.Bytes()))
		r.do(err)
		m = state.MachineByMAC(mac)
		return m != nil && m.Readings != nil && wanted(m)
	})
	return m
}

// judged returns what the judges have said, by "judge: name".
func (r *rack) judged(guest lab.MachineState) map[string]string {
	r.waitSerial(guest.Name, "the judges are done", 0)
	console, err := os.ReadFile(guest.SerialLog)
	r.do(err)
	said := map[string]string{}
	for _, line := range regexp.MustCompile(`judge (\S+: \S+) = (\w+)`).FindAllStringSubmatch(string(console), -1) {
		said[line[1]] = line[2]
	}
	return said
}

// setWarning sets the critical warning of the guest's NVMe disk, which has no id.
func (r *rack) setWarning(guest string, bits int) {
	const devices = "/machine/peripheral-anon"
	answer, err := r.c.QMP(r.ctx, guest, "qom-list", map[string]string{"path": devices})
	r.do(err)
	var children []struct{ Name, Type string }
	r.do(json.Unmarshal(answer, &children))
	for _, child := range children {
		if child.Type == "child<nvme>" {
			_, err := r.c.QMP(r.ctx, guest, "qom-set", map[string]any{"path": devices + "/" + child.Name, "property": "smart_critical_warning", "value": bits})
			r.do(err)
		}
	}
}

func healthOf(m *fleet.Machine, serial string) wire.DiskHealth {
	for _, d := range m.Readings.Disks {
		if d.Disk.Serial == serial {
			return d
		}
	}
	return wire.DiskHealth{}
}

func figure[T any](p *T) string {
	if p == nil {
		return "none"
	}
	return fmt.Sprint(*p)
}

func (r *rack) judgesAgree(guest lab.MachineState, m *fleet.Machine) {
	said := r.judged(guest)
	r.t.Logf("the judges say %v", said)
	nvme, sata, scsi := healthOf(m, "NVME"), healthOf(m, "SATA"), healthOf(m, "SCSI")
	if nvme.Grade != wire.GradeBad || sata.Grade != wire.GradeGood || scsi.Grade != wire.GradeUnknown || nvme.Celsius == nil {
		r.t.Fatalf("NVMe %+v\nSATA %+v\nSCSI %+v", nvme, sata, scsi)
	}
	for name, ours := range map[string]string{
		"nvme-cli: critical_warning":    "4",
		"nvme-cli: temperature":         strconv.Itoa(*nvme.Celsius + 273),
		"nvme-cli: percent_used":        figure(nvme.PercentUsed),
		"nvme-cli: media_errors":        figure(nvme.MediaErrors),
		"nvme-cli: power_on_hours":      figure(nvme.PowerOnHours),
		"NVME: smart_status.passed":     "false",
		"NVME: temperature.current":     figure(nvme.Celsius),
		"SATA: smart_status.passed":     "true",
		"SATA: temperature.current":     figure(sata.Celsius),
		"SATA: power_on_time.hours":     figure(sata.PowerOnHours),
		"SCSI: smart_support.available": "false",
	} {
		if said[name] != ours {
			r.t.Errorf("%s is %q, and the agent has %q", name, said[name], ours)
		}
	}
}

// One guest of 512 MB with a failing NVMe disk, a SATA disk and a SCSI disk, on a port of lldpd.
func TestReadingsOfAGuest(t *testing.T) {
	testkit.Need(t, "lldpd", "nvme", "smartctl", "busybox", "cpio", "zstd")
	t.Setenv("LPMOS_BOOT_IMAGE", bootImageWithJudges(t))
	r := emptyRack(t, lab.Options{NIC: "e1000e", NodeConfig: holdsUsedMachines})
	guest := r.state().Machines[0]
	var disks []lab.Disk
	var contents []string
	for serial, bus := range map[string]string{"NVME": "nvme", "SATA": "ahci", "SCSI": "scsi"} {
		disk := lab.Disk{Path: filepath.Join(r.dir, serial+".raw"), Bytes: 65 << 20, Serial: serial, Bus: bus}
		fill(t, disk.Path, disk.Bytes)
		disks, contents = append(disks, disk), append(contents, hashFile(t, disk.Path))
	}
	r.do(r.c.SetDisks(r.ctx, guest.Name, disks))
	r.powerOn(guest.Name)
	r.setWarning(guest.Name, 4)

	m := r.stored(guest.MAC, "the machine has readings", func(m *fleet.Machine) bool { return len(m.Readings.Disks) == len(disks) })
	t.Logf("readings came %s after the report", m.Readings.At.Sub(m.ReportedAt))
	port := m.Readings.Ports[0]
	if port.Grade != wire.GradeGood || port.SpeedMbps != 1000 || port.NoNeighbour == "" || m.Readings.Memory.Grade != wire.GradeGood {
		t.Errorf("port %+v, memory %+v", port, m.Readings.Memory)
	}
	r.judgesAgree(guest, m)

	stopLLDPD := r.startLLDPD(guest.Tap)
	m = r.stored(guest.MAC, "the switch is known", func(m *fleet.Machine) bool { return m.Readings.Ports[0].Neighbour != nil })
	if n := m.Readings.Ports[0].Neighbour; n.Switch != "leaf-7" || n.Port != guest.Tap {
		t.Errorf("the neighbour is %+v", n)
	}
	shown := r.run(r.lpmos("machine", "show", m.ID))
	for _, want := range []string{"leaf-7", guest.Tap, "degraded reliability"} {
		if !strings.Contains(shown, want) {
			t.Errorf("machine show does not say %q", want)
		}
	}
	stopLLDPD()

	r.setWarning(guest.Name, 0)
	table, _ := r.lpmos("machine", "check", m.ID).CombinedOutput() // its exit code is not the agent's doing
	t.Logf("\n%s", table)
	m = r.stored(guest.MAC, "the check has a result", func(m *fleet.Machine) bool { return m.Checked != nil })
	result := m.Checked
	t.Logf("memory %+v, link %+v, disks %+v", result.Memory, result.Link, result.Disks)
	isWhole := func(d wire.DiskTrial) bool { return d.Grade == wire.GradeGood && d.Bytes == d.Disk.SizeBytes }
	if failed := slices.DeleteFunc(slices.Clone(result.Disks), isWhole); len(failed) > 0 || len(result.Disks) != len(disks) {
		t.Error("not all disks were read whole")
	}
	if result.Memory.Grade != wire.GradeGood || result.Link.Grade != wire.GradeGood || healthOf(m, "NVME").Grade != wire.GradeGood {
		t.Errorf("not all is good; the NVMe disk is %+v", healthOf(m, "NVME"))
	}
	r.stored(guest.MAC, "the silent switch is forgotten", func(m *fleet.Machine) bool { return m.Readings.Ports[0].Neighbour == nil })

	console, err := os.ReadFile(guest.SerialLog)
	r.do(err)
	if bytes.Contains(console, []byte("the agent exited")) {
		t.Error("the agent did not survive")
	}
	for i, disk := range disks {
		if hashFile(t, disk.Path) != contents[i] {
			t.Errorf("%s was written", disk.Serial)
		}
	}
}
