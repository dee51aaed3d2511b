package regions

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent"
	"github.com/lpmos/lpmos/agent/boot"
	"github.com/lpmos/lpmos/agent/pin"
	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/netboot/pxeclient"
)

const writeTime = 6 * time.Second

// machine is a server with one disk. Its firmware is iPXE.
type machine struct {
	*nic
	runner
	id, serial string
	identified bool // its BMC tells the serial number

	// world.mu guards the rest.
	disk        wire.Contents
	netbootNext bool
	phoneHome   string // where a new OS reports its first boot
	inAgent     bool
	isWriting   bool
	switches    int // power changes by its BMC

	approvals []*approval
	begun     string // the last task that was allowed to write
	inPool    bool
	heldUntil time.Time
}

func (w *world) newMachine(s *site, role string) *machine {
	name := s.name + "-" + role
	m := &machine{nic: w.newNIC(s, name), serial: "SN-" + name, identified: w.chance(50)}
	if w.layout.oneRegion {
		m.identified = true // or two machines with one BMC address could be a typing error, and are refused
	}
	m.disk = wire.Contents{Table: "gpt", OS: "Debian 12", Partitions: partitions()}
	w.machines = append(w.machines, m)
	return m
}

func partitions() []wire.Partition {
	return []wire.Partition{{Number: 1, StartBytes: 1 << 20, SizeBytes: 1 << 30, Type: "Linux", Filesystem: "ext4"}}
}

func (m *machine) inventory() wire.Inventory {
	m.mu.Lock()
	defer m.mu.Unlock()
	return wire.Inventory{Version: wire.InventoryVersion, System: wire.System{Serial: m.serial}, Firmware: wire.Firmware{Mode: "bios"},
		CPU: wire.CPU{Arch: "amd64"}, NICs: []wire.NIC{{Name: "eth0", MAC: m.mac.String(), Link: true, Boot: true}},
		Disks: []wire.Disk{{Name: "sda", Serial: "DISK-" + m.name, Transport: "sata", SizeBytes: 480e9, LogicalSector: 512, PhysicalSector: 512, Contents: m.disk}}}
}

func (m *machine) powerOn() { m.turnOn(m.nic, m.run) }

// run boots the machine again and again, until its OS runs or it is switched off.
func (m *machine) run(ctx context.Context) {
	for plain.Sleep(ctx, 2*time.Second) == nil {
		var netboots bool
		m.locked(func() {
			netboots = m.netbootNext || m.disk.OS == ""
			m.netbootNext = false
		})
		if !netboots {
			m.runOS(ctx)
			return
		}
		firmware := pxeclient.Client{Shape: pxeclient.IPXE, MAC: m.mac, Net: m.nic}
		result, err := firmware.Boot(ctx)
		if err == nil && result.Outcome == pxeclient.Kernel {
			err = m.runAgent(ctx, boot.ParseCmdline(result.Cmdline))
		}
		if err != nil && ctx.Err() == nil {
			m.say("    %s restarts: %v", m.name, err)
		}
	}
}

func (m *machine) runAgent(ctx context.Context, cmdline boot.Cmdline) error {
	if err := cmdline.Check(); err != nil {
		return err
	}
	began := m.now()
	m.acquire(ctx, pxeclient.Agent)
	var dhcp sync.WaitGroup
	defer dhcp.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	dhcp.Go(func() { m.keepLease(ctx, pxeclient.Agent) })

	clock := func() time.Time { return cmdline.Time.Add(m.now().Sub(began)) }
	a, err := agent.New(agent.Config{Nodes: cmdline.Nodes, Trust: pin.NewVerifier(cmdline.Pin, clock), Claim: cmdline.Claim,
		MAC: m.mac.String(), BootMAC: cmdline.MAC, IP: m.address().String(), Version: "test",
		Collect: m.inventory, Installer: m, Dial: m.dial})
	if err != nil {
		return err
	}
	m.say("    %s runs the agent", m.name)
	m.locked(func() { m.inAgent = true })
	defer m.locked(func() { m.inAgent = false })
	_, err = a.Run(ctx)
	return err
}

func (m *machine) runOS(ctx context.Context) {
	m.say("    %s boots its OS", m.name)
	m.acquire(ctx, pxeclient.System)
	var dhcp sync.WaitGroup
	defer dhcp.Wait()
	dhcp.Go(func() { m.keepLease(ctx, pxeclient.System) })
	var url string
	m.locked(func() { url = m.phoneHome })
	for tries := 0; url != "" && tries < 10 && ctx.Err() == nil; tries++ { // as cloud-init does
		if _, err := m.request(ctx, http.MethodPost, url); err == nil {
			m.locked(func() { m.phoneHome = "" })
			return
		}
		_ = plain.Sleep(ctx, 3*time.Second)
	}
}

// Install implements agent.Installer. It fetches no image.
func (m *machine) Install(ctx context.Context, grant wire.Grant, allowed func() error, _ agent.Source, report func(wire.Progress)) error {
	if err := allowed(); err != nil {
		return err
	}
	m.say("    %s writes its disk for task %s", m.name, grant.TaskID)
	m.checkWrite(grant.TaskID)
	m.locked(func() {
		m.disk = wire.Contents{}
		m.isWriting = true
	})
	defer m.locked(func() { m.isWriting = false })
	if err := plain.Sleep(ctx, writeTime); err != nil {
		return err
	}
	if !grant.Plan.Installs() {
		disk := grant.Plan.Disks()[0]
		report(wire.Progress{Stage: wire.StageErasing, Percentage: 100,
			Disks: []wire.DiskErasure{{Disk: disk.DiskID, Command: disk.Command, State: wire.EraseDone, Markers: 1000}}})
		m.count(erased)
		return nil
	}
	partitions := slices.Clone(m.imagePartitions)
	if grow := grant.Plan.Layout.Grow; grow != nil {
		partitions[0].SizeBytes = grow.ToBytes
	}
	m.locked(func() {
		marker := &wire.Marker{MachineID: grant.MachineID, TaskID: grant.TaskID, Generation: grant.Generation, Image: grant.Plan.Image.Digest}
		m.disk = wire.Contents{Table: "gpt", OS: imageName, Partitions: partitions, Marker: marker}
		m.phoneHome = grant.PhoneHome
	})
	report(wire.Progress{Stage: wire.StageConfiguring, Percentage: 95})
	m.count(installed)
	return nil
}
