//go:build system

package scale

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/client"
)

type fleetSize struct {
	machines, installs int
	inService          bool // each machine runs its OS, instead of waiting in the agent, and importImageData provides the image
}

// largeFleet is made with the real commands, without the waiting. Each machine has an inventory, labels,
// readings, a test and user data, and every tenth has a mirror. With -crowded, each has a mirror, long lists of devices
// and flags, and a BMC with a full timeline.
func largeFleet(t testing.TB, size fleetSize, level int) *fleet.State {
	t.Helper()
	s := fleet.NewState()
	at := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	do := func(b fleet.Body) any {
		at = at.Add(time.Second)
		result, _, err := s.Apply(s.Index()+1, s.Prepare(fleet.Command{At: at, Body: b}, fleet.CurrentPlanner{}))
		if err != nil {
			t.Fatalf("%T: %v", b, err)
		}
		return result
	}
	do(fleet.RaiseLevel{Level: level})
	image := mirrorImage()
	if size.inService {
		image.Image.Digest = digestOfImageData(t)
		// Without these, the node would inspect that data and replace the facts.
		image.Image.Facts.UUIDs, image.Image.Facts.BootChain = []wire.VolumeUUIDs{{Partition: 3}}, &wire.BootChain{}
		image.Image.Facts.Network = &wire.ImageNetwork{}
	}
	do(image)
	do(consensustest.OneWord())
	for n := range size.machines {
		consensustest.Server(n, inFull(n, do))
		do(fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: consensustest.MachineID(n),
			Labels: map[string]string{"role": "web", "rack": fmt.Sprint("r", n/40), "unit": fmt.Sprint(1 + n%40)}}}})
		check(s.Machine(consensustest.MachineID(n)), do)
	}
	for k := range size.installs {
		staysInOS := size.inService && k == size.installs-1
		for n := range size.machines {
			consensustest.Install(n, k, func(b fleet.Body) any {
				if _, isAgent := b.(fleet.ReportMachine); isAgent && staysInOS {
					return nil
				}
				if task, isTask := b.(fleet.CreateTask); isTask {
					task.Spec.UserData = userData(n%roles, k)
					b = task
				}
				return inFull(n, do)(b)
			})
		}
	}
	for _, m := range s.Machines() {
		if m.Storage() != nil {
			reportMirror(m, do)
		}
		if *crowded {
			useBMC(m, do)
		}
	}
	return s
}

// inFull adds to the commands of consensustest what its small server with that number lacks.
func inFull(n int, do func(fleet.Body) any) func(fleet.Body) any {
	mirror := *crowded || n%10 == 0
	return func(b fleet.Body) any {
		switch b := b.(type) {
		case fleet.ReportMachine:
			b.AgentVersion = "0123456789ab"
			fillInventory(&b.Inventory, mirror)
			m := do(b)
			do(fleet.NoteReadings{SessionHash: b.SessionHash, Readings: readings(b.Inventory)})
			return m
		case fleet.CreateTask:
			b.Spec.Mirror = mirror
			return do(b)
		case fleet.DecideTask:
			if mirror {
				b.Disks = 2
			}
			return do(b)
		}
		return do(b)
	}
}

// roles is the number of different user data files that a fleet uses at a time.
const roles = 20

// userData returns a cloud-config of about 5 kB. Each install of a machine has a new revision.
func userData(role, revision int) string {
	text := fmt.Appendf(nil, `#cloud-config
users:
  - default
  - name: deploy
    groups: [adm, sudo]
    shell: /bin/bash
    ssh_authorized_keys:
      - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGf0kM4s9qk0c2T4dZ0q1xv1iJwYj4i1oZ7n8xk2m3Qe deploy@example.org
timezone: Etc/UTC
package_update: true
packages: [chrony, curl, nftables, nginx, prometheus-node-exporter]
runcmd:
  - [systemctl, enable, --now, nftables]
  - /usr/local/bin/register --role role-%d --revision %d
write_files:
`, role, revision)
	for file := range 20 {
		text = fmt.Appendf(text, `  - path: /etc/app/conf.d/%02[1]d.conf
    permissions: '0640'
    content: |
      listen = 80%02[1]d
      upstream = role-%[2]d.example.org
      token = %[3]x
      log_level = warning
`, file, role, hashOf(fmt.Sprint(role, revision, file)))
	}
	return string(text)
}

func mirrorImage() fleet.PutImage {
	put := consensustest.Image()
	put.Image.Facts = &wire.ImageFacts{Version: wire.FactsVersion, Table: "gpt", BIOS: true, UEFI: true, Root: 3, OS: "Debian GNU/Linux 12",
		Config: wire.ConfigCloudInit, User: "debian", MirrorReady: true, Tools: []wire.Tool{wire.ToolMdadm, wire.ToolExt4},
		Mounts: []wire.ImageMount{{Partition: 2, Path: "/boot/efi"}, {Partition: 3, Path: "/"}},
		Partitions: []wire.Partition{
			{Number: 1, StartBytes: 1 << 20, SizeBytes: 1 << 20, Type: "BIOS boot"},
			{Number: 2, StartBytes: 2 << 20, SizeBytes: 64 << 20, Type: "EFI system", Filesystem: "vfat"},
			{Number: 3, StartBytes: 66 << 20, SizeBytes: 1 << 30, Type: "Linux", Filesystem: "ext4", FSLabel: "root"}}}
	return put
}

// importImageData stores a small disk on the node, and returns its digest. A fleet's image gets that digest, because a
// rollout without the image's data would be a fault of every machine.
func (n *node) importImageData() string {
	disk := make([]byte, 1<<20)
	copy(disk[446:], []byte{0x80, 0, 0, 0, 0x83, 0, 0, 0, 1, 0, 0, 0, 0xff, 7, 0, 0}) // one partition
	copy(disk[510:], []byte{0x55, 0xaa})
	file := filepath.Join(n.t.TempDir(), "data.raw")
	if err := os.WriteFile(file, disk, 0o600); err != nil {
		n.t.Fatal(err)
	}
	n.lpmos("image", "import", file, "--name", "data")
	images, err := client.AtTheNode(n.data).Images(n.t.Context())
	if err != nil {
		n.t.Fatal(err)
	}
	return images[0].Digest // they are sorted by name
}

func digestOfImageData(t testing.TB) string {
	n := start(t, filepath.Join(t.TempDir(), "data"))
	defer n.kill()
	return n.importImageData()
}

// models are 20 kinds of server with two sockets, each with its own processor flags and PCI bus.
var models = func() (all [20]wire.Inventory) {
	for n := range all {
		for i := range 150 {
			d := wire.PCIDevice{Address: fmt.Sprintf("0000:%02x:%02x.%d", 0x30*(i/32), i/4%8, i%4), Vendor: "8086", Device: fmt.Sprintf("%04x", 0x3400+n+i), Class: "088000"}
			if i%8 == 0 {
				d.Class, d.Driver = "060400", "pcieport"
			}
			all[n].PCI = append(all[n].PCI, d)
			all[n].CPU.Flags = append(all[n].CPU.Flags, fmt.Sprint("flag", n+i))
		}
	}
	return all
}()

// fillInventory adds the rest of what an agent finds, and makes the two disks of a mirror a pair.
func fillInventory(inv *wire.Inventory, mirror bool) {
	inv.Version = wire.InventoryVersion
	if *crowded {
		model := models[int(hashOf(inv.System.Serial)[0])%len(models)]
		inv.PCI, inv.CPU.Flags = model.PCI, slices.Concat(inv.CPU.Flags, model.CPU.Flags)
	}
	for i := range inv.Disks {
		d := &inv.Disks[i]
		d.Path, d.Erasing = fmt.Sprintf("pci-0000:6%d:00.0-nvme-1", 5+i), &wire.EraseOffer{Device: d.Serial}
		if mirror {
			d.Contents = inv.Disks[0].Contents // the planner would not choose a disk that holds other data
		}
		if mirror && !d.Contents.Blank() {
			d.Arrays = []wire.ArrayPart{{Kind: "md", Array: fmt.Sprintf("%.16x", hashOf(d.Contents.Marker.TaskID)), Member: fmt.Sprint(i), Members: 2}}
		}
	}
}

func readings(inv wire.Inventory) wire.Readings {
	r := wire.Readings{Memory: wire.MemoryHealth{Grade: wire.GradeGood, Counted: true}}
	for _, d := range inv.Disks {
		own := hashOf(d.Serial)
		r.Disks = append(r.Disks, wire.DiskHealth{Disk: d.ID(), Grade: wire.GradeGood, Celsius: new(30 + int(own[0]%16)),
			PowerOnHours: new(100*uint64(own[1]) + uint64(own[2])), PercentUsed: new(int(own[3] % 20)), MediaErrors: new(uint64(0))})
	}
	for _, card := range inv.NICs {
		own := hashOf(card.MAC)
		neighbour := &wire.Neighbour{Switch: fmt.Sprint("leaf-", own[0]), Chassis: fmt.Sprintf("00:1c:73:00:00:%02x", own[0]),
			Port: fmt.Sprint("Ethernet", 1+own[1]%48), Description: inv.System.Serial + " " + card.Name, VLAN: 100, Aggregated: new(false)}
		r.Ports = append(r.Ports, wire.Port{MAC: card.MAC, Link: true, SpeedMbps: card.SpeedMbps, Grade: wire.GradeGood, Neighbour: neighbour})
	}
	return r
}

// check has the machine's agent test it.
func check(m *fleet.Machine, do func(fleet.Body) any) {
	trial := func(part string) wire.Trial {
		own := hashOf(m.ID + part)
		return wire.Trial{Grade: wire.GradeGood, Bytes: 1 << 30, BytesPerSecond: 2e9 + uint64(own[0])<<16 + uint64(own[1])<<8 + uint64(own[2])}
	}
	result := wire.CheckResult{ID: "c-1", Memory: trial("memory"), Link: trial("link")}
	for _, d := range m.Inventory.Disks {
		result.Disks = append(result.Disks, wire.DiskTrial{Disk: d.ID(), Trial: trial(d.Serial)})
	}
	do(fleet.AskCheck{Check: wire.Check{ID: result.ID, Seconds: 30}, MachineIDs: []string{m.ID}})
	do(fleet.NoteCheck{SessionHash: m.SessionHash, Result: result})
}

// reportMirror has the installed system say that its arrays are whole.
func reportMirror(m *fleet.Machine, do func(fleet.Body) any) {
	var report wire.StorageReport
	for _, planned := range m.Storage().Planned.Mirror.Arrays {
		array := wire.ArrayReport{Name: planned.Name, Level: wire.RAID1, Disks: 2, Running: true}
		for slot, d := range m.Inventory.Disks {
			array.Members = append(array.Members, wire.MemberReport{Slot: slot, State: wire.MemberInSync, Serial: d.Serial, WWN: d.WWN, SizeBytes: d.SizeBytes})
		}
		report.Arrays = append(report.Arrays, array)
		report.Mounts = append(report.Mounts, wire.MountReport{Path: planned.Mount, Array: planned.Name})
	}
	do(fleet.NoteStorage{Key: m.StorageKey, Report: report})
}

// useBMC gives the machine a BMC and fills its timeline. The fleet has no network of BMCs, so the node contacts none.
func useBMC(m *fleet.Machine, do func(fleet.Body) any) {
	password := people.Secret(base64.StdEncoding.EncodeToString(hashOf(m.ID + "password")))
	reading := fleet.PowerReading{State: fleet.PowerOn, Protocol: "redfish", Pin: fmt.Sprintf("%x", hashOf(m.ID+"pin")), Verified: true}
	identity := &fleet.BMCIdentity{UUID: m.IDs.UUID, Serials: []string{m.IDs.Serial, m.Inventory.System.BoardSerial}, MACs: m.IDs.MACs, Model: m.Inventory.System.Product}
	carryOut := func(request fleet.Body, outcome string) {
		seq := do(request).(*fleet.Machine).Power.Seq
		do(fleet.NotePower{MachineID: m.ID, Seq: seq, Step: fleet.PowerDone, Reading: reading, Identity: identity, Outcome: outcome})
	}
	carryOut(fleet.PutBMC{MachineID: m.ID, Address: new(m.ClaimedBMC()), User: new("lpmos"), Password: &password}, "")
	for range 6 {
		carryOut(fleet.AskPower{MachineID: m.ID, Action: fleet.PowerOn}, "it is on")
	}
}

// hashOf gives values that differ between machines, and are the same in every run.
func hashOf(text string) []byte {
	sum := sha256.Sum256([]byte(text))
	return sum[:]
}
