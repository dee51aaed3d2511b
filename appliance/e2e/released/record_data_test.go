package released

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent"
	"github.com/lpmos/lpmos/agent/firstbyte"
	"github.com/lpmos/lpmos/agent/pin"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/agents"
	"github.com/lpmos/lpmos/appliance/backup"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/peernet"
	"github.com/lpmos/lpmos/images"
)

const hostKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"

func fine(err error) {
	if err != nil {
		panic(err)
	}
}

func need[T any](v T, err error) T { fine(err); return v }

// fill gives every field a value.
func fill(v reflect.Value, name string) {
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), name)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), name)
	case reflect.Struct:
		for f, value := range v.Fields() {
			fill(value, f.Name)
		}
	case reflect.String:
		v.SetString(strings.ToLower(name))
	case reflect.Bool:
		v.SetBool(true)
	default:
		v.Set(reflect.ValueOf(len(name)).Convert(v.Type()))
	}
}

func filled[T any]() (v T) {
	fill(reflect.ValueOf(&v).Elem(), "")
	return v
}

func macN(i int) string { return fmt.Sprintf("52:54:00:00:00:%02d", i) }

func hardware(i int) (inv wire.Inventory) {
	fill(reflect.ValueOf(&inv).Elem(), "")
	inv.System.UUID, inv.System.Serial = fmt.Sprintf("11111111-2222-3333-4444-5555555555%02d", i), fmt.Sprint("SER", i)
	inv.NICs[0].MAC, inv.CPU.Arch, inv.Firmware.Mode, inv.Firmware.SecureBoot = macN(i), "amd64", "uefi", i == 1
	inv.Version, inv.Uplink = wire.InventoryVersion, nil
	inv.Disks = append(inv.Disks, wire.Disk{Name: "sda", Path: "pci-0000:00:1f.2-ata-1", Serial: "DISK", WWN: "0x5000000000000001", SizeBytes: 1e11,
		LogicalSector: 512, Transport: "sata", Contents: wire.Contents{Table: "gpt", OS: "Debian 11"}})
	if slices.Contains([]int{6, 7, 8, 27}, i) { // for a profile that takes two
		inv.Disks = append(inv.Disks, wire.Disk{Name: "sdb", Serial: "SECOND", WWN: "0x5000000000000002", SizeBytes: 1e11, LogicalSector: 512})
	}
	if i == 4 { // a disk that is known only by its place
		inv.Disks = append(inv.Disks, wire.Disk{Name: "sdb", Path: "pci-0000:00:1f.2-ata-2", SizeBytes: 1e11, LogicalSector: 512})
	}
	return inv
}

// fetcher asks the node for what an install needs, and writes nothing.
type fetcher struct{}

func (fetcher) Install(ctx context.Context, g wire.Grant, allowed func() error, src agent.Source, report func(wire.Progress)) error {
	need(src.Manifest(ctx, g.Plan.Image.Digest))
	next := need(src.Next(ctx, wire.NextRequest{TaskID: g.TaskID, Image: g.Plan.Image.Digest, Need: []int{0}}))
	need(io.ReadAll(need(src.Fetch(ctx, next.Fetch[0].URL))))
	for _, stage := range wire.Stages {
		from, _, _ := stage.Span()
		report(wire.Progress{Stage: stage, Percentage: from + 1})
		time.Sleep(600 * time.Millisecond) // the agent sends progress at intervals
	}
	return allowed()
}

// recordData fills the directory out with the files of a release's archive (see doc.go). When you add a stored field,
// give it a value here, so that later builds are tested against it.
func recordData(t *testing.T, out, version string) {
	dir, ctx, log := t.TempDir(), t.Context(), quiet
	fine(os.Chmod(dir, 0o700))
	at := time.Date(2026, 1, 15, 12, 0, 0, 0, time.UTC)
	later := at.Add(10 * time.Minute)
	var clock sync.Mutex // the node's goroutines read at
	now := func() time.Time {
		clock.Lock()
		defer clock.Unlock()
		return at
	}
	moveClock := func(by time.Duration) {
		clock.Lock()
		defer clock.Unlock()
		at = at.Add(by)
	}
	write := func(name string, b []byte) { fine(os.WriteFile(filepath.Join(out, name), b, 0o600)) }
	id := need(trust.Found(dir, "", at))
	var n *consensus.Node
	snapshotBytes := int64(1) // take snapshots as often as possible
	start := func(dir string) {
		network := peernet.NewTLS(peernet.TLSConfig{Listener: need(net.Listen("tcp", "127.0.0.1:0")), Address: "127.0.0.1:0",
			Cluster: id.Cluster, CA: id.CA, Certificate: id.Certificate, NodeOf: trust.NodeOf, Now: now, Logger: log})
		n = need(consensus.Open(consensus.Config{Dir: dir + "/raft", NodeID: id.Node, Name: "n1", Network: network, Logger: log, Now: now, TrailingEntries: 2,
			SnapshotBytes: snapshotBytes}))
		fine(n.Ready(ctx))
	}
	state := func() (s *fleet.State) { n.View(func(v *fleet.State) { s = v.Clone() }); return s }
	dump := func(name string) {
		var b bytes.Buffer
		fine(state().Snapshot().Write(&b))
		write(name, b.Bytes())
	}
	as := func(name string, b fleet.Body) (any, error) {
		return n.Propose(fleet.WithOrigin(ctx, fleet.Origin{Name: name, From: "192.0.2.7", ActorID: "u-" + name, ActorRole: people.Admin}), b)
	}
	do := func(bodies ...fleet.Body) {
		for _, b := range bodies {
			_, err := as("ann", b)
			if err != nil {
				panic(fmt.Sprintf("%T: %v", b, err))
			}
		}
	}
	try := func(bodies ...fleet.Body) {
		for _, b := range bodies {
			_, _ = as("ann", b) // refusals belong to a log
		}
	}

	// The cluster, its users, images and profiles.
	start(dir)
	key := need(need(trust.OpenCA(id.Cluster, id.CA.Raw, id.Founding(), id.Secret)).NewGrantKey(at))
	hash, lan := people.HashSecret, "192.0.2.0/24"
	const password = "$argon2id$v=19$m=19456,t=2,p=1$c2FsdA$aGFzaA"
	firmware := need(trust.NewFirmwareCA(id.Cluster))
	do(fleet.RaiseLevel{Level: fleet.Level}, fleet.PutCluster{Cluster: fleet.Cluster{ID: id.Cluster, CACert: id.CA.Raw, Sealed: id.Founding()}},
		fleet.PutGrantKey{ClusterID: id.Cluster, Cert: key.Certificate(), Sealed: key.Seal(id.Secret)},
		fleet.PutFirmwareKey{ClusterID: id.Cluster, Cert: firmware.Certificate(), Sealed: firmware.Seal(id.Secret)},
		fleet.PutPolicy{ApprovalCap: 100, ApprovalWindow: time.Hour, SecondApprover: fleet.SecondNever},
		fleet.PutNode{Node: fleet.Node{ID: id.Node, Level: fleet.Level, Name: "n1", RegionID: "dc1", Address: "http://127.0.0.1:0", Version: version,
			ClusterAddress: "127.0.0.1:0", BootURLs: []string{"http://127.0.0.1:0"}, Networks: []string{lan}}},
		fleet.PutNode{Node: fleet.Node{ID: "n2", Name: "n2", Level: fleet.Level}}, fleet.SeatNode{ID: "n2", StandsBy: true},
		fleet.SeatNode{ID: id.Node, Promoted: true},
		fleet.ClaimPool{NodeID: id.Node, Network: lan, First: "192.0.2.100", Last: "192.0.2.104"},
		fleet.ClaimPool{NodeID: id.Node, Network: lan, First: "192.0.2.100", Last: "192.0.2.103"},
		fleet.ClaimPool{NodeID: "n2", Network: lan, First: "192.0.2.100", Last: "192.0.2.103"},
		fleet.PutUser{ID: "u-ann", Name: "ann", Role: people.Admin, PasswordHash: password},
		fleet.PutUser{ID: "u-bob", Name: "bob", Role: people.Admin, PasswordHash: password},
		fleet.PutUser{ID: "u-vic", Name: "vic", Role: people.Viewer}, fleet.ChangeUser{ID: "u-vic", Disabled: new(true)})
	do(fleet.CreateAPIToken{ID: "k0", Name: "joins", SecretHash: people.HashSecret("joins"), Role: people.Admin, UserID: "u-ann", ExpiresAt: later})
	byToken := fleet.WithOrigin(ctx, fleet.Origin{Name: "token joins", ActorID: "u-ann", ActorRole: people.Admin, ByToken: true, TokenName: "joins"})
	need(n.Propose(byToken, fleet.CreateToken{ID: "j1", SecretHash: "hash", ExpiresAt: later}))
	do(fleet.RedeemToken{ID: "j1", SecretHash: "hash", NodeID: "n2"}, fleet.DeleteAPIToken{ID: "k0"})
	fine(id.Founded())
	store := need(images.OpenStore(dir+"/images", images.StoreOptions{Log: log}))
	digest, size, err := store.ImportFile(ctx, strings.NewReader(strings.Repeat("disk", 1024)), images.ImportOptions{})
	fine(err)
	file := func(name string) *fleet.ProfileFile {
		return &fleet.ProfileFile{Name: name, Digest: digest, SizeBytes: size, SignedBy: []string{"Debian Secure Boot CA"}}
	}
	facts := wire.ImageFacts{Table: "gpt", BIOS: true, UEFI: true, Root: 1, Kernel: "6.1", Lacks: []string{"mpt3sas"}, OS: "Tiny 1",
		Version: wire.FactsVersion, Config: wire.ConfigCloudInit, User: "tiny", NoMirror: "it has no mdadm", NoEntry: "its menu is a script",
		Partitions: []wire.Partition{{Number: 1, StartBytes: 1024, SizeBytes: 2048, Filesystem: "ext4"}}}
	full := facts
	full.Network = filled[*wire.ImageNetwork]()
	full.Root, full.Fixed, full.NoSeed = 0, "its root is not last", "its table is full"
	full.Config, full.ConfigNote, full.Unchecked = wire.ConfigNone, "it has no cloud-init", "its modules are packed"
	do(fleet.PutImage{Image: fleet.Image{Name: "full-1", Facts: &full, OSType: "full", OSVersion: "1", Digest: digest, SizeBytes: size, Sector: 512}})
	do(fleet.PutImage{Image: fleet.Image{Name: "tiny-1", Facts: &facts, OSType: "tiny", OSVersion: "1", Digest: digest, SizeBytes: size, Stored: 60, Sector: 512, Arch: "amd64", Source: "tiny.raw",
		Checksum: digest, Origin: filled[*fleet.ImageOrigin]()}},
		fleet.PutProfile{Profile: fleet.Profile{Name: "d-i", Kind: fleet.ProfileKernel, Text: "an installer", Erases: true, Kernel: file("linux"),
			Initrds: []fleet.ProfileFile{*file("initrd")}, Args: "url={{answers}}preseed", Answers: []fleet.AnswerFile{{Name: "preseed", Text: "{{disk}}"}}}},
		fleet.PutProfile{Profile: fleet.Profile{Name: "menu", Kind: fleet.ProfileScript, Script: "#!ipxe\nchain {{file:x}}\n", Files: []fleet.ProfileFile{*file("x")}}},
		fleet.PutProfile{Profile: fleet.Profile{Name: "tool", Kind: fleet.ProfileProgram, BIOS: file("x.0"), UEFI: file("x.efi"), Arch: "amd64"}})

	// Machines and tasks in every condition.
	report := func(i int, boot string) fleet.ReportMachine {
		boot = fmt.Sprint(boot, i)
		return fleet.ReportMachine{NewID: fmt.Sprint("m", i), RegionID: "dc1", BootID: boot, SessionHash: boot, MAC: macN(i),
			IP: fmt.Sprint("192.0.2.", 10+i), Inventory: hardware(i), Claim: boot, ClaimMAC: macN(i), ClaimExpires: later, ClockOff: 900, AgentVersion: version}
	}
	server := func(i int, boot string) fleet.ReportMachine { // with two pairs of disks, and one that holds an old seed
		r := report(i, boot)
		inv := &r.Inventory
		inv.Disks, inv.Truncated, inv.Memory.TotalBytes = nil, false, 64<<30
		for place, name := range []string{"A", "B", "C", "D", "E"} {
			inv.Disks = append(inv.Disks, wire.Disk{Name: "sd" + strings.ToLower(name), Serial: name, WWN: fmt.Sprint("0x50000000000000", 10+place), Vendor: "Acme", Model: "Exos", Firmware: "1",
				SizeBytes: uint64(1+place/2) * 1e11, LogicalSector: 512, Transport: "sata"})
		}
		inv.Disks[4].Contents, inv.Disks[4].Seeds = wire.Contents{Signatures: []string{"vfat"}}, []int{0}
		inv.Disks[4].Residue = wire.ResidueUnknown
		inv.Disks[4].Groups = []wire.Group{filled[wire.Group]()}
		inv.Disks[3].Erasing = &wire.EraseOffer{Device: inv.Detached[0].Device, Commands: []wire.EraseCommand{wire.CommandSanitizeBlock}}
		inv.Unusable, inv.BMC.IP = []string{"ST4000 Z1"}, fmt.Sprint("198.51.100.", i)
		inv.NICs = append(inv.NICs, wire.NIC{Name: "eth1", MAC: fmt.Sprintf("52:54:00:00:01:%02d", i), Link: true})
		return r
	}
	create := func(task string, i int) fleet.CreateTask {
		return fleet.CreateTask{ID: task, RegionID: "dc1", TargetMAC: macN(i), PhoneToken: "up-" + task, Spec: fleet.Spec{OSVersion: "1", Overrides: []string{"user_data"},
			Hostname: fmt.Sprint("web", i), Tags: map[string]string{"rack": "a1"}, Preset: "yaml", Settings: fleet.Settings{Image: "tiny-1", Disk: "DISK", KeepRoot: i == 1,
				UserData: "## template: jinja\n#cloud-config\nfqdn: {{ lpmos.serial }}\n", SSHKeys: []string{"ssh-ed25519 AAAA"}, NetworkConfig: "version: 2\n"}}}
	}
	approve := func(task string) fleet.Body {
		t := state().Task(task)
		if t.Plan == nil {
			panic(task + ": " + t.Problem)
		}
		return fleet.DecideTask{TaskID: task, Approved: true, PlanHash: t.PlanHash, Notes: "go ahead", Disks: len(t.Plan.Disks())}
	}
	install := func(task string, i int, failure *wire.TaskError) {
		r := report(i, task)
		do(r, create(task, i))
		do(approve(task), fleet.StartInstall{TaskID: task, Generation: 1, PlanHash: state().Task(task).PlanHash, SessionHash: r.SessionHash},
			fleet.Advance{Items: []fleet.AdvanceItem{{TaskID: task, Generation: 1, Progress: wire.Progress{Stage: wire.StageConfiguring, Percentage: 95.5,
				Message: "seed", Details: wire.ProgressDetails{BytesDownloaded: 1, BytesTotal: 2, BytesWritten: 3, SpeedMbps: 4.5, BytesFromNeighbours: 1, BytesKept: 1}}}}},
			fleet.FinishInstall{TaskID: task, Generation: 1, SessionHash: r.SessionHash, Error: failure})
		if failure == nil {
			do(fleet.ReportUp{PhoneToken: "up-" + task, Hostname: "web1", IP: r.IP})
		}
	}
	broken := &wire.TaskError{Code: wire.CodeDiskError, Message: "the disk broke"}
	install("a1", 1, &wire.TaskError{Code: wire.CodeDiskBusy, Message: "in use", Details: "by md0", Untouched: true})
	install("a2", 1, nil)
	install("a3", 1, nil)
	install("t1", 1, nil)
	do(fleet.DeleteTask{TaskID: "a1"}, fleet.DeleteTask{TaskID: "a2"}, fleet.ProtectMachine{MachineID: "m1", Protected: true},
		fleet.AssignAddress{MachineID: "m1", Address: "192.0.2.50"}, fleet.AssignAddress{MachineID: "m1", Address: "192.0.2.51"})
	var past []fleet.Body // enough for the oldest to be packed
	for i := range 257 {
		task := fmt.Sprintf("p%03d", i)
		past = append(past, create(task, 99), fleet.CancelTask{TaskID: task, By: "ann"})
	}
	do(past...)
	install("t2", 2, broken)
	do(fleet.RetryTask{TaskID: "t2", PhoneToken: "again"})
	do(approve("t2"), fleet.StartInstall{TaskID: "t2", Generation: 2, PlanHash: state().Task("t2").PlanHash, SessionHash: "t22"})
	changed := report(4, "c")
	changed.Inventory.Disks[1].Contents.OS = "Windows"
	do(report(4, "a"), report(4, "b"), create("t4", 4))
	stale := approve("t4")
	do(stale, changed, fleet.NoteDisplaced{SessionHash: "a4"})
	try(stale) // refused, with what changed
	noDisk := create("t5", 5)
	noDisk.Spec.Disk = "OTHER"
	rival := func(i int) {
		r := report(5, "rival")
		r.Inventory.System.UUID = hardware(i).System.UUID
		try(r) // refused, with an id conflict
	}
	do(report(5, "a"), noDisk)
	rival(50)
	do(fleet.ResolveIDConflict{MachineID: "m5", Remember: true})
	rival(51)
	boot := func(i int) fleet.Body {
		s, m := state(), fmt.Sprint("m", i)
		plan := need(s.BootPlan(s.Machine(m), s.Profile("d-i"), &fleet.NextBoot{Disk: "DISK", AlsoDisks: []string{"SECOND"}}))
		return fleet.AskBoot{ID: "b-" + m, MachineID: m, Profile: "d-i", Token: "up-" + m, Disk: "DISK", AlsoDisks: []string{"SECOND"},
			Approve: &fleet.Decision{PlanHash: plan.Hash(), ConfirmSerial: "DISK"}}
	}
	do(report(6, "a"), report(7, "a"), report(8, "a"))
	do(boot(6), report(6, "b"), fleet.TakeBoot{MAC: macN(6), ID: "b-m6"}, fleet.ReportUp{PhoneToken: "up-m6", Hostname: "web6", IP: "192.0.2.16"},
		fleet.AskBoot{ID: "b", MachineID: "m6", Profile: "rescue", Token: "rescue"}, fleet.CancelBoot{MachineID: "m6"})

	// An encrypted install and its recovery key.
	encrypting := facts
	encrypting.Partitions = []wire.Partition{{Number: 1, StartBytes: 5 << 20, SizeBytes: 2048, Filesystem: "ext4"},
		{Number: 128, StartBytes: 1 << 20, SizeBytes: wire.HeaderBytes, Label: wire.HeaderLabel}}
	withTPM, luksTask := report(90, "a"), create("t90", 90)
	withTPM.Inventory.TPM.Version, luksTask.Spec.Image, luksTask.Spec.AllowUnencrypted = "2.0", "luks-1", true
	do(fleet.PutImage{Image: fleet.Image{Name: "luks-1", Facts: &encrypting, OSType: "luks", OSVersion: "1", Digest: digest, SizeBytes: size, Sector: 512}},
		withTPM, luksTask)
	do(approve("t90"), fleet.StartInstall{TaskID: "t90", Generation: 1, PlanHash: state().Task("t90").PlanHash, SessionHash: withTPM.SessionHash},
		fleet.PutRecoveryKey{TaskID: "t90", Generation: 1, SessionHash: withTPM.SessionHash,
			Sealed: id.Secret.Seal(fleet.RecoveryKeyPurpose("m90", "t90", 1), []byte("recovery key"))},
		fleet.Advance{Items: []fleet.AdvanceItem{{TaskID: "t90", Generation: 1, Progress: wire.Progress{Stage: wire.StageConfiguring, Percentage: 95}}}},
		fleet.FinishInstall{TaskID: "t90", Generation: 1, SessionHash: withTPM.SessionHash,
			Disks: []wire.DiskErasure{{Disk: state().Task("t90").Plan.Cleared()[0], Command: wire.CommandOverwrite, State: wire.EraseDone, Percentage: 100}}})

	// Records, BMCs, presets, batches and power.
	bmcs, secret := netip.MustParsePrefix("198.51.100.0/24"), new(people.Secret("sealed"))
	form := &fleet.NetworkForm{Cards: []string{"1"}, Bond: "802.3ad", VLAN: 20, Static: true, Prefix: 24, Gateway: "192.0.2.1", DNS: []string{"192.0.2.53"},
		Search: []string{"example.org"}}
	settings := fleet.Settings{Image: "tiny-1", Disk: "DISK", KeepRoot: true, SSHKeys: []string{"ssh-ed25519 AAAA"}, UserData: "#cloud-config\n", Names: "web-{20..40}", Network: form}
	do(fleet.PutBMCNetwork{Network: bmcs, User: new("root"), Password: secret},
		fleet.PutPreset{Preset: fleet.Preset{Name: "web", Default: true, Settings: settings}},
		fleet.PutPreset{Preset: fleet.Preset{Name: "yaml", Settings: fleet.Settings{NetworkConfig: "version: 2\n", EraseOthers: wire.EraseQuick}}},
		fleet.NotePresence{Systems: []fleet.Presence{{MachineID: "m1", TaskID: "t1", UnseenSince: at, OtherMAC: true},
			{MachineID: "m1", TaskID: "t1", Outage: true},
			{MachineID: "m1", TaskID: "t1", Address: new("192.0.2.99")}}})
	machine := func(i int) *fleet.Machine { return state().Machine(fmt.Sprint("m", i)) }
	step := func(i int, step fleet.PowerStep, problem *fleet.PowerProblem) {
		do(fleet.NotePower{MachineID: machine(i).ID, Seq: machine(i).Power.Seq, Term: state().Leader().Term, Step: step, Problem: problem,
			BootEntries: &fleet.NetbootEntries{Names: []string{"PXE"}},
			Versions:    &fleet.FirmwareVersions{BIOS: "1.8.2", BMC: "6.00.30.00"},
			Reading:     fleet.PowerReading{State: fleet.PowerOn, Protocol: "redfish", Pin: strings.Repeat("ab", 32), Verified: true, Critical: i == 25}})
	}
	withBMC := func(r fleet.ReportMachine, i int) {
		do(r, fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: r.NewID, MACs: []string{macN(i)}, Labels: map[string]string{"rack": "r7"}, Note: new("late"),
			NetBoxLabels: []string{"rack=r7"},
			Address:      new(fmt.Sprintf("192.0.2.%d/24", 150+i)), Gateway: new("192.0.2.1"), DNS: &[]string{"192.0.2.53"}, Disk: new("DISK")}}},
			fleet.PutBMC{MachineID: r.NewID, Address: new(fmt.Sprint("198.51.100.", i)), User: new("admin"), Password: secret}, fleet.LeaveAgent{SessionHash: r.SessionHash})
		step(i, fleet.PowerDone, nil)
	}
	begin := func(task string, session string, p wire.Progress) {
		do(fleet.StartInstall{TaskID: task, Generation: 1, PlanHash: state().Task(task).PlanHash, SessionHash: session},
			fleet.Advance{Items: []fleet.AdvanceItem{{TaskID: task, Generation: 1, Progress: p}}})
	}
	order := func(task string, i int, set fleet.Settings) {
		do(fleet.CreateTask{ID: task, RegionID: "dc1", TargetMAC: macN(i), PhoneToken: "up-" + task, Spec: fleet.Spec{Settings: set, Preset: "web"}, Restart: true})
		do(approve(task))
	}
	erasing := func(task string, reached wire.EraseState) wire.Progress {
		p := wire.Progress{Stage: wire.StageErasing, Percentage: 50}
		for _, d := range state().Task(task).Plan.Disks() {
			if d.Emptied {
				p.Disks = append(p.Disks, wire.DiskErasure{Disk: d.DiskID, Command: d.Command, State: reached, Percentage: 50, Markers: 1000, Status: "0x0"})
			}
		}
		return p
	}

	// An erase that goes on after a restart, and a BMC, when a new epoch begins.
	do(server(60, "a"))
	order("e60", 60, fleet.Settings{Erase: wire.EraseClear})
	running := erasing("e60", wire.EraseRunning)
	running.Disks[0].SecondsLeft, running.Disks[0].StillSeconds, running.Disks[0].FlushedBytes = 600, 900, 1<<30
	running.Disks[1].State, running.Disks[1].MarkersLeft, running.Disks[1].Problem = wire.EraseKeptData, 3, "it kept its data"
	begin("e60", "a60", running)
	withBMC(report(61, "a"), 61)
	do(server(60, "b"), fleet.RaiseEpoch{Reason: "a drill"})
	do(fleet.CreateSession{SecretHash: hash("session"), UserID: "u-ann", From: "192.0.2.7"},
		fleet.CreateAPIToken{ID: "k1", Name: "ci", SecretHash: hash("token"), Role: people.Operator, UserID: "u-ann", ExpiresAt: later},
		fleet.CreateCode{ID: "l1", Kind: people.CodeLogin, SecretHash: hash("l1"), UserID: "u-ann", ExpiresAt: later},
		fleet.CreateCode{ID: "l2", Kind: people.CodeLogin, SecretHash: hash("l2"), Role: people.Admin, ExpiresAt: later},
		fleet.RedeemLogin{SecretHash: hash("l2"), Session: people.CreateSession{SecretHash: hash("local")}})

	for i := 20; i < 32; i++ {
		withBMC(report(i, "first"), i)
	}
	var roll *fleet.RollPlan
	newBatch := func(name string, machines ...int) {
		b := fleet.CreateBatch{ID: name, Settings: settings, Restart: true, Confirm: len(machines), Roll: roll}
		for _, i := range machines {
			p := fleet.BatchPlan{MachineID: machine(i).ID, Hostname: fmt.Sprint("web-", i), TaskID: fmt.Sprint("t", i), PhoneToken: fmt.Sprint("up-t", i), HasData: true, PlanHash: "stale"}
			p.AnyContents = []int{0}
			if task, _, err := state().Draft(b, p, at); err == nil {
				p.PlanHash = task.PlanHash
			}
			b.Plans = append(b.Plans, p)
		}
		do(b)
	}
	do(fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: "m31", OutOfService: new("fan")}, {NewID: "m32", Name: "expected", Serial: "SER32"}}})
	newBatch("finished", 20, 31)
	step(20, fleet.PowerStart, nil)
	do(fleet.ServeBoot{MAC: macN(20)}, report(20, "b"))
	begin("t20", "b20", wire.Progress{Stage: wire.StageConfiguring, Percentage: 95})
	moveClock(time.Second)
	do(fleet.FinishInstall{TaskID: "t20", Generation: 1, SessionHash: "b20"}, fleet.ReportStarted{PhoneToken: "up-t20", IP: "192.0.2.20"},
		fleet.ReportUp{PhoneToken: "up-t20", Hostname: "web-20", Result: fleet.UserDataFailed, FailedModules: []string{"scripts_user"}})
	moveClock(-time.Second)
	newBatch("running", 21, 22, 23, 24)
	step(21, fleet.PowerShutDown, nil)
	step(22, fleet.PowerStart, nil)
	step(23, fleet.PowerCheck, &fleet.PowerProblem{Kind: fleet.ProblemIdentity, Text: "another machine answers", Hint: "Check the address.", Seen: "SER99", Identity: filled[*fleet.BMCIdentity](), Network: bmcs.String()})
	do(report(24, "b"))
	from, _, _ := wire.StageDownloading.Span()
	begin("t24", "b24", wire.Progress{Stage: wire.StageDownloading, Percentage: from, Details: wire.ProgressDetails{Queue: 3}})
	do(fleet.AskPower{MachineID: "m25", Action: fleet.PowerIdentify})
	step(25, fleet.PowerDone, nil)
	step(25, 0, &fleet.PowerProblem{Kind: fleet.ProblemIdentity, Text: "another machine answers", Seen: "ser98", Identity: &fleet.BMCIdentity{UUID: "ser98"}})
	do(fleet.PutBMC{MachineID: "m25", Pin: new("ser98")}, fleet.AskPower{MachineID: "m25", Action: fleet.PowerOff, Hard: true})
	withBMC(report(33, "a"), 33) // its settings are kept for an earlier address
	do(fleet.NotePower{MachineID: "m33", Seq: machine(33).Power.Seq, Term: state().Leader().Term, Reading: machine(33).Power.PowerReading,
		Route: &fleet.BMCRoute{NodeID: id.Node, NodeName: "n1", Region: "east", Network: bmcs, Subnet: bmcs, Bound: true, Legacy: true, ByScan: true, ForRegion: "east"}})
	step(33, 0, &fleet.PowerProblem{Kind: fleet.ProblemIdentity, Text: "another machine answers", Seen: "ser97", Identity: filled[*fleet.BMCIdentity]()})
	do(fleet.PutBMC{MachineID: "m33", Pin: new("ser97")}, fleet.PutBMC{MachineID: "m33", Address: new("198.51.100.133")})
	for i := 91; i <= 92; i++ { // each gets a BMC job
		do(report(i, "a"), fleet.PutBMC{MachineID: fmt.Sprint("m", i), Address: new(fmt.Sprint("198.51.100.", i))})
		do(fleet.NotePower{MachineID: machine(i).ID, Seq: machine(i).Power.Seq, Term: state().Leader().Term, Step: fleet.PowerDone,
			Reading: fleet.PowerReading{State: fleet.PowerOn, Verified: true}})
	}
	do(fleet.NoteBIOSChange{MachineID: "m91", JobID: "j91", Power: fleet.ChangeRestart,
		Job: &fleet.BIOSJob{Timeout: time.Hour, Items: []fleet.BIOSItem{{Name: "Pxe", Old: "Off", New: "On", State: "pending", OneTime: true}}}},
		fleet.NoteBMCJob{MachineID: "m91", JobID: "j91", From: fleet.JobStaged, To: fleet.JobBooting, PowerAction: fleet.PowerCycle})
	drive := hwraid.Drive{ID: "0", Bay: "bay 0", Serial: "D0", Model: "SSD", SizeBytes: 1e12, Media: "ssd", Protocol: "sata", Health: hwraid.Failing, Use: hwraid.Member}
	volume := hwraid.Volume{ID: "239", Name: "os", Level: "1", SizeBytes: 1e12, Health: hwraid.Degraded, Drives: []string{"0"}, WWN: "600508b1"}
	controller := hwraid.Controller{ID: "c0", Model: "MR416", Location: "slot 1", Firmware: "52", Health: hwraid.OK, Levels: []string{"1"},
		Volumes: []hwraid.Volume{volume}, Drives: []hwraid.Drive{drive}}
	do(fleet.NoteRAID{MachineID: "m92", Source: machine(92).RAIDSource(), Storage: hwraid.Storage{Controllers: []hwraid.Controller{controller}},
		Lost: []hwraid.LostDrive{{Controller: "c0", ID: "1", Volume: "239", Bay: "bay 1", Serial: "D1"}}})
	deletion := fleet.RAIDPlan{JobID: "j92", Replaced: []wire.DiskID{{WWN: "0x600508b1", SizeBytes: 1e12}},
		Change: hwraid.Change{Action: hwraid.Delete, Controller: "c0", Level: "1", Volume: "239", WWN: volume.WWN, Drives: controller.Drives},
		Drives: []wire.PlanDisk{{DiskID: wire.DiskID{Serial: "D0", SizeBytes: 1e12}, Emptied: true}}}
	deletion.MachineID = "m92"
	deletion.BatchPlan = fleet.BatchPlan{MachineID: "m92", PlanHash: deletion.Consent().PlanHash, HasData: true, Disks: 1, Power: fleet.ChangeNone}
	do(fleet.ApproveRAID{Plans: []fleet.RAIDPlan{deletion}, Confirm: 1},
		fleet.NoteBMCJob{MachineID: "m92", JobID: "j92", From: fleet.JobApproved, To: fleet.JobStaged, BootID: machine(92).BootID},
		fleet.NoteBMCJob{MachineID: "m92", JobID: "j92", From: fleet.JobStaged, To: fleet.JobStaged, BMCTask: "/redfish/v1/TaskService/Tasks/1", Problem: "slow"},
		fleet.CancelBMCJob{MachineID: "m92"})
	noSeed := create("t26", 26)
	noSeed.Spec.Image, noSeed.Restart = "full-1", true
	do(noSeed)
	do(approve("t26"), fleet.AskPower{MachineID: "m26", Action: fleet.PowerOn})
	restartInto := boot(27).(fleet.AskBoot)
	restartInto.Restart = true
	do(restartInto, report(28, "b"), fleet.AskBoot{ID: "b-m28", MachineID: "m28", Profile: "rescue", Token: "up-m28"}, fleet.LeaveAgent{SessionHash: "b28"})
	twin := func(i int) {
		r := report(i, "twin")
		r.Inventory.System.UUID = hardware(40).System.UUID
		try(r)
	}
	twin(40)
	twin(41)
	do(fleet.ResolveIDConflict{MachineID: "m40", NewID: "m41"})

	// Mirrors, data disks, other systems and fast boots.
	const mib = 1 << 20
	image := func(name string, f wire.ImageFacts) {
		do(fleet.PutImage{Image: fleet.Image{Name: name, Facts: &f, OSType: name, Digest: strings.Repeat(fmt.Sprintf("%02x", name[0]), 32), SizeBytes: 3e9, Sector: 512}})
	}
	ready := wire.ImageFacts{Table: "gpt", UEFI: true, Var: 2, OS: "Ready 1", Version: wire.FactsVersion, Config: wire.ConfigCloudInit, User: "ready", MirrorReady: true,
		Partitions: []wire.Partition{{Number: 1, StartBytes: mib, SizeBytes: 1e9, Filesystem: "ext4"}, {Number: 2, StartBytes: 1024 * mib, SizeBytes: 1e9, Filesystem: "xfs"}},
		Mounts:     []wire.ImageMount{{Partition: 1, Path: "/"}, {Partition: 2, Path: "/var"}}, Tools: []wire.Tool{wire.ToolLVM, wire.ToolMdadm, wire.ToolExt4, wire.ToolXFS},
		Entry: filled[*wire.BootEntry](), LoaderSigners: []string{"Debian Secure Boot CA"}}
	image("ready", ready)
	ready.Var, ready.Root, ready.RootOnLVM = 0, 2, true
	image("lvm", ready)
	image("coreos", wire.ImageFacts{Table: "gpt", UEFI: true, Root: 4, Version: wire.FactsVersion, Config: wire.ConfigCoreOS, Partitions: []wire.Partition{
		{Number: 1, StartBytes: mib, SizeBytes: mib, Label: "BIOS-BOOT"}, {Number: 2, StartBytes: 2 * mib, SizeBytes: 127 * mib, Label: "EFI-SYSTEM"},
		{Number: 3, StartBytes: 129 * mib, SizeBytes: 384 * mib, Label: "boot", Filesystem: "ext4"}, {Number: 4, StartBytes: 513 * mib, SizeBytes: 2e9, Label: "root"}}})
	every := filled[wire.ImageFacts]()
	ready.CPULevel, ready.UUIDs, ready.Initramfs, ready.Drivers, ready.Preparation = 2, every.UUIDs, every.Initramfs, every.Drivers, every.Preparation
	image("examined", ready)
	configuring := wire.Progress{Stage: wire.StageConfiguring, Percentage: 95}
	finish := func(task string, i int, b fleet.FinishInstall) {
		b.TaskID, b.Generation, b.SessionHash = task, 1, machine(i).SessionHash
		p := configuring
		if state().Task(task).Spec.OnlyErases() {
			p = erasing(task, wire.EraseRunning)
		}
		begin(task, b.SessionHash, p)
		do(b)
	}
	stored := fleet.Settings{Image: "ready", Mirror: true, Data: []fleet.DataDisks{{Disks: "ssd", Count: 2, RAID: wire.RAID1, Filesystem: "ext4",
		Volumes: []fleet.DataVolume{{Mount: "/srv", Size: "30%"}, {Mount: "/srv/db", Filesystem: "xfs"}}}}}
	do(server(62, "a"))
	do(fleet.NoteBIOSChange{MachineID: "m62", Changes: []fleet.BIOSChange{{Name: "Pxe", Old: "Off", New: "On"}}})
	order("t62", 62, stored)
	finish("t62", 62, fleet.FinishInstall{})
	do(fleet.ReportStarted{PhoneToken: "up-t62", IP: "192.0.2.62"})
	do(fleet.ReportUp{PhoneToken: "up-t62", Result: fleet.UserDataFailed, FailedModules: []string{"scripts_user"}})
	do(fleet.AcceptUserData{MachineID: "m62", TaskID: "t62"})
	do(fleet.NotePresence{Systems: []fleet.Presence{{MachineID: "m62", TaskID: "t62", StorageOverdue: new(true)}}},
		fleet.AcceptSilence{MachineID: "m62", TaskID: "t62"})
	says := wire.StorageReport{Mounts: []wire.MountReport{{Path: "/", Array: "root"}}, Arrays: []wire.ArrayReport{{Name: "root", Level: wire.RAID1, Disks: 2, Running: true,
		Members: []wire.MemberReport{{Slot: 0, State: wire.MemberInSync, Serial: "XA", SizeBytes: 1e11}, {Slot: 1, State: wire.MemberInSync, Serial: "B", SizeBytes: 1e11}}}}}
	do(fleet.NoteStorage{Key: machine(62).StorageKey, Report: says})
	do(fleet.AcceptStorage{MachineID: "m62", Faults: machine(62).Storage().Faults})
	says.Mounts[0].Array = ""
	do(fleet.NoteStorage{Key: machine(62).StorageKey, Report: says}, fleet.DeleteTask{TaskID: "t62"})
	stored.OldData = fleet.KeepData
	order("k62", 62, stored) // in advance
	do(server(63, "a"), fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: "m63", Address: new("192.0.2.63/32"), Labels: map[string]string{"storage": "10.1.0.63"}, Preset: new("web"),
		DHCP: map[string]string{"mtu": "9000"}}}})
	order("t63", 63, fleet.Settings{Image: "coreos", Mirror: true, Network: &fleet.NetworkForm{Cards: []string{"1", "2"}, Bond: "802.3ad", VLAN: 10, Static: true, Gateway: "192.0.2.1", DNS: []string{"192.0.2.53"},
		NoMTU: true, NoRoutes: true,
		NetworkOptions: fleet.NetworkOptions{MTU: 1500, LinkMTU: 9000, LACPRate: "fast", Hash: "layer3+4", OnLink: true, Metric: 100,
			Routes: []fleet.FormRoute{{To: "10.2.0.0/16", Via: "192.0.2.2", Metric: 5, OnLink: true}}},
		More: []fleet.FormNetwork{{Cards: []string{"1", "2"}, Bond: "802.3ad", VLAN: 20, Label: "storage", Prefix: 24, Gateway: "10.1.0.1", NetworkOptions: fleet.NetworkOptions{Metric: 200}},
			{VLAN: 30, DHCP: true}}}})
	begin("t63", "a63", configuring)
	fast := func(i int, product string, result wire.FastBootResult) {
		r, task := server(i, "b"), fmt.Sprint("t", i)
		r.Inventory.System.Product = product
		withBMC(server(i, "a"), i)
		do(r)
		order(task, i, fleet.Settings{Image: "lvm", FastBoot: true, Data: []fleet.DataDisks{{Disks: "C", Mount: "/srv"}}})
		finish(task, i, fleet.FinishInstall{FastBoot: &result})
	}
	moveClock(-planning.FastBootSilence)
	fast(70, "R1", wire.FastBootResult{Refused: "the kernel was not loaded"})
	fast(71, "R1", wire.FastBootResult{})
	fast(72, "R1", wire.FastBootResult{})
	fast(73, "R1", wire.FastBootResult{})
	moveClock(planning.FastBootSilence)
	do(fleet.NoteFastBoot{MachineID: "m71", TaskID: "t71", Found: fleet.FoundSilence}, fleet.NoteSystemBoot{Key: machine(71).FastBootKey, ThroughFirmware: true},
		fleet.NoteFastBoot{MachineID: "m72", TaskID: "t72", Found: fleet.FoundSilence}, fleet.NoteFastBoot{MachineID: "m73", TaskID: "t73", Found: fleet.FoundFirmware})
	step(72, fleet.PowerCut, nil)
	step(27, fleet.PowerCheck, nil)
	silent := create("t74", 74)
	silent.Spec.Image = "full-1"
	do(report(74, "a"), silent)
	do(approve("t74"))
	finish("t74", 74, fleet.FinishInstall{})

	// Erases that have ended.
	do(server(64, "a"))
	wipe := fleet.CreateBatch{ID: "wipe", Settings: fleet.Settings{Erase: wire.EraseClear, EraseDisks: []string{"<250GB"}}, Confirm: 4}
	row := fleet.BatchPlan{MachineID: "m64", TaskID: "e64", PhoneToken: "up-e64", HasData: true, Disks: 4}
	draft, _, err := state().Draft(wipe, row, at)
	fine(err)
	row.PlanHash = draft.PlanHash
	wipe.Plans = []fleet.BatchPlan{row}
	do(wipe)
	finish("e64", 64, fleet.FinishInstall{Disks: erasing("e64", wire.EraseDone).Disks})
	do(server(65, "a"))
	order("t65", 65, fleet.Settings{Image: "tiny-1", EraseOthers: wire.EraseClear})
	left := erasing("t65", wire.EraseDone).Disks
	left[0].State, left[0].MarkersLeft, left[0].Problem = wire.EraseKeptData, 3, "it kept its data"
	finish("t65", 65, fleet.FinishInstall{Disks: left, Error: &wire.TaskError{Code: wire.CodeKeptData, Message: "a disk kept its data"}})
	do(fleet.DeleteTask{TaskID: "t65"})

	// Checks, accounts on BMCs, restarts that were called off, addresses and single sign-on.
	do(server(67, "a"), fleet.NoteReadings{SessionHash: "a67", Readings: filled[wire.Readings]()})
	result := filled[wire.CheckResult]()
	do(fleet.AskCheck{Check: wire.Check{ID: result.ID, Seconds: 30}, MachineIDs: []string{"m67"}}, fleet.NoteCheck{SessionHash: "a67", Result: result},
		fleet.AskCheck{Check: wire.Check{ID: "next", Seconds: 30}, MachineIDs: []string{"m67"}}, fleet.AcceptHardware{MachineID: "m67", Unmet: []string{"too slow"}},
		fleet.PutExpectation{Expectation: fleet.Expectation{Name: "web", Select: "rack=r7", Expect: "disks=5"}},
		fleet.AskBMCAccount{MachineID: "m67", ID: "a1", Address: "198.51.100.67", User: "lpmos", Password: "sealed", EnableIPMI: true},
		fleet.NoteBMCAccount{SessionHash: "a67", Result: wire.BMCAccountResult{ID: "a1", Code: "no_free_slot", Message: "no free slot"}},
		fleet.SetEveryBoot{MachineID: "m67", Profile: "rescue", Token: "every-m67"},
		fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: "m67", Address: new("192.0.2.67")}}},
		fleet.PutReservations{NodeID: id.Node, Changes: []fleet.Reservation{{MachineID: "m67", MAC: "52:54:00:00:01:67", Address: "192.0.2.68", DHCP: map[string]string{"domain": "lab.example"}}}})
	withBMC(report(68, "a"), 68)
	newBatch("called-off", 68)
	step(68, fleet.PowerShutDown, nil)
	do(fleet.CancelTask{TaskID: "t68"})
	withBMC(report(69, "a"), 69)
	newBatch("not-started", 69)
	step(69, fleet.PowerCheck, &fleet.PowerProblem{Kind: fleet.ProblemRefused, Text: "the BMC said no"})
	do(fleet.AskPower{MachineID: "m69", Action: fleet.PowerStatus})
	sso := filled[people.SSO]()
	sso.AccessLife = time.Hour
	signIn := fleet.SignInBySSO{Issuer: sso.Issuer, ClientID: sso.ClientID, Subject: "s1", Name: "sam", Groups: sso.Admins, RefreshToken: "sealed", Attempt: "1",
		Session: &people.CreateSession{SecretHash: hash("sam")}}
	sam := people.SubjectID(sso.Issuer, "s1")
	moveClock(-30 * time.Minute)
	do(fleet.PutSSO{SSO: sso}, signIn, fleet.TieUser{ID: "u-bob", To: sam})
	moveClock(30 * time.Minute)
	do(fleet.ClaimRecheck{UserID: sam, Token: hash("sealed")})

	// Pools, rollouts, boot ISOs, installs over SSH, long leases and sites.
	blank := func(i int) fleet.ReportMachine {
		r := server(i, "a")
		r.Inventory.Disks, r.Inventory.Hidden, r.Inventory.Unusable, r.Inventory.Detached = r.Inventory.Disks[:2], nil, nil, nil
		for place := range r.Inventory.Disks { // unlike the disks of the other machines, these were never written
			d := &r.Inventory.Disks[place]
			d.Serial = fmt.Sprint(d.Serial, i)
			d.WWN = fmt.Sprint("0x5000000000000", i*10+place)
		}
		return r
	}
	do(blank(80), blank(81),
		fleet.PutMachinePool{Pool: fleet.MachinePool{Name: "lab", Erase: wire.EraseClear, Longest: 48 * time.Hour, Machines: []string{"m80", "m81"}}})
	lend := fleet.ApprovePool{Name: "lab"}
	for _, i := range []int{80, 81} {
		draft := state().DraftMember(machine(i))
		lend.Plans = append(lend.Plans, fleet.BatchPlan{MachineID: machine(i).ID, PlanHash: draft.PlanHash, Disks: len(draft.Plan.Disks())})
		lend.Confirm += len(draft.Plan.Disks())
	}
	do(lend, fleet.Allocate{ID: "al1", Pool: "lab", Key: "k", Purpose: "tests", Count: 2, Candidates: []string{"m80", "m81"}, Until: at.Add(24 * time.Hour)})
	order("t80", 80, fleet.Settings{Image: "tiny-1", Disk: "A80"})
	finish("t80", 80, fleet.FinishInstall{})
	do(fleet.ReportUp{PhoneToken: "up-t80", HostKeys: []string{hostKey}},
		fleet.ReturnMachine{MachineID: "m81"}, fleet.EraseReturned{MachineID: "m81", TaskID: "e81"})
	withBMC(report(82, "a"), 82)
	withBMC(report(83, "a"), 83)
	roll = &fleet.RollPlan{AtATime: 1, Ready: "tcp:22", Patience: time.Minute, Life: 24 * time.Hour, UserDataTimeout: time.Hour, IgnoreUserDataErrors: true}
	newBatch("rolling", 82, 83)
	roll = nil
	do(fleet.BeginRound{BatchID: "rolling"})
	uplink := wire.Uplink{Cards: []string{macN(84)}, VLAN: 10, MTU: 1500, Address: "192.0.2.84/24", Gateway: "192.0.2.1", DNS: []string{"192.0.2.53"},
		Bond: "802.3ad", Hash: "layer3+4", Routes: []wire.LinkRoute{{To: "10.2.0.0/16", Via: "192.0.2.2"}}, LeftBehind: []string{"10.3.0.84/24"}}
	surveyed := server(84, "a").Inventory
	surveyed.Uplink = &uplink
	do(fleet.SurveyMachine{NewID: "m84", Hostname: "old-84", RegionID: "dc1", IP: "192.0.2.84", Inventory: surveyed},
		fleet.IssueTicket{MachineID: "m84", ID: "code", Door: wire.DoorMedium, Arch: "amd64", Uplink: uplink, Nodes: []string{"https://192.0.2.2"}, Life: time.Hour},
		fleet.ExtendLease{MAC: macN(67), Address: "192.0.2.67", Until: at.Add(7 * 24 * time.Hour)},
		fleet.KeepBMCAddresses{MACs: map[string]string{"192.0.2.240": macN(240)}},
		fleet.BeginSite{ID: "run", NodeID: id.Node, Steps: 2}, fleet.StopSite{Number: 1})
	do(server(85, "a"), fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: "m85", Address6: new("2001:db8::85/64"), Gateway6: new("2001:db8::1")}}})
	order("t85", 85, fleet.Settings{Image: "tiny-1", Disk: "A", Network: &fleet.NetworkForm{Cards: []string{"1"},
		NetworkOptions: fleet.NetworkOptions{IPv6: &fleet.FormIPv6{Prefix: 64, Gateway: "2001:db8::1"}}}})
	failing := state().Task("t85").Plan.Disks()[0].DiskID
	finish("t85", 85, fleet.FinishInstall{Error: &wire.TaskError{Code: wire.CodeDiskError, Message: "the disk broke", Replace: true, Trace: filled[wire.TaskError]().Trace, Failing: []wire.DiskID{failing}}})

	// A spare replaces a machine whose settings name a disk.
	do(server(96, "a"), server(97, "a"), fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: "m96", Address: new("192.0.2.96")}}})
	order("t96", 96, fleet.Settings{Image: "tiny-1", Disk: "A"})
	finish("t96", 96, fleet.FinishInstall{})
	replace := fleet.ReplaceMachine{MachineID: "m96", SpareID: "m97"}
	replacement, refused := state().PlanReplacement(replace)
	if refused != nil {
		t.Fatal(refused)
	}
	replace.Hash = replacement.Hash
	do(replace)

	// Network settings, bonds, regions and relayed installs.
	const relayed = "10.5.0.0/24"
	do(fleet.PutNode{Node: fleet.Node{ID: "n2", Name: "n2", Level: fleet.Level, Networks: []string{lan}, Networks6: []string{"2001:db8:1::/64"},
		DHCPOptions: map[string]map[string]string{lan: {"router": "192.0.2.1"}}}},
		fleet.NoteSharing{NodeID: "n2", Subnet: lan, OtherID: id.Node, OtherSubnet: lan, Sharing: fleet.SharingSeparate},
		fleet.NoteSubnets{NodeID: "n2", Subnets: []string{"10.4.9.1/24"}},
		fleet.SetNetwork{Network: relayed, Via: []string{lan}, Values: map[string]string{"router": "10.5.0.1"}},
		fleet.ClaimPool{NodeID: "n2", Network: relayed, First: "10.5.0.100", Last: "10.5.0.103"},
		fleet.LeavePool{NodeID: "n2", Network: relayed},
		fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: "m85", Region: new("dc1"), BondMACs: new(macN(85) + ",52:54:00:00:01:85")}}})
	rented := server(86, "a").Inventory
	rented.Uplink = &wire.Uplink{Cards: []string{macN(86)}, Address: "192.0.2.86/24", Gateway: "192.0.2.1"}
	rented.Host = &wire.Host{Relay: "rented:22"}
	do(fleet.SurveyMachine{NewID: "m86", Hostname: "old-86", RegionID: "dc1", IP: "192.0.2.86", Inventory: rented})

	// A boot over IPv6 on a dual-stack network.
	overIPv6 := report(96, "a")
	overIPv6.IP, overIPv6.DualStack = "2001:db8:1:0:5054:ff:fe00:96", true
	do(overIPv6)

	// An installer that runs as a task.
	do(fleet.PutProfile{Profile: fleet.Profile{Name: "ks", Kind: fleet.ProfileKernel, Erases: true, Kernel: file("linux"),
		Args: "disks={{disk}},{{disk2}} up={{up}}"}}, blank(87))
	order("t87", 87, fleet.Settings{Profile: "ks", Disk: "A87", AlsoDisks: []string{"B87"}})
	checked := blank(87)
	checked.BootID, checked.SessionHash, checked.Claim = "b87", "b87", "b87"
	do(checked, fleet.TakeBoot{MAC: macN(87), ID: "t87/1"}, fleet.ReportUp{PhoneToken: "up-t87", IP: checked.IP})

	// The rest is in the log only.
	fine(n.Close())
	snapshotBytes = 0
	start(dir)
	do(fleet.PutWebhook{Name: "chat", Host: "chat.example", Sealed: []byte{1}}, fleet.PutWebhook{Name: "pager", Host: "pager.example", Sealed: []byte{2}, Events: []string{"failures"}})
	do(fleet.NoteDelivery{Name: "chat", Delivered: 1, Problem: "it answered 503"})
	silentBMC := fleet.ReportedProblem{Keys: []string{"m3/"}, Spread: 1, Flaps: 1,
		Summary: fleet.ProblemSummary{Kind: "bmc", Severity: "warning", Title: "BMC problem", Count: 1, Names: []string{"m3"}}}
	do(fleet.ReportProblem{Problem: silentBMC, Text: "BMC problem: m3"})
	silentBMC.Revision, silentBMC.Cleared = 1, true
	do(fleet.ReportProblem{Problem: silentBMC, Text: "Resolved: BMC problem: m3"})
	install("t3", 3, broken)
	do(create("t98", 98), server(66, "a"))
	order("e66", 66, fleet.Settings{Erase: wire.EraseQuick})
	try(slices.Repeat([]fleet.Body{fleet.ServeBoot{MAC: macN(3)}, fleet.ServeBoot{MAC: macN(98)}}, 6)...)
	do(fleet.PutPolicy{ApprovalCap: 3, ApprovalWindow: time.Hour, SecondApprover: fleet.SecondAlways,
		ApprovalLife: 2 * time.Hour, ConfirmShutdowns: new(true), KeepTasks: new(1000), Power: &fleet.PowerPolicy{Gap: 5 * time.Second, SoftOff: time.Minute}}, approve("t4"), boot(7), boot(8))
	newBatch("waiting", 29, 30)
	need(as("bob", boot(7)))
	do(report(7, "b"))

	// The release's agent, against its server.
	var mu sync.Mutex
	var recorded []any
	runAgent := func(i int, onlyReport bool) {
		seed := bytes.Repeat([]byte{byte(i)}, ed25519.SeedSize)
		replica := images.NewReplicator(images.ReplicatorOptions{Store: store, Fleet: noPeers{}})
		mux := http.NewServeMux()
		mux.Handle("/", replica.Handler())
		mux.Handle("/api/", agents.New(agents.Config{Cluster: n, Scheduler: images.NewScheduler(replica), Region: "dc1", Now: now, Logger: log,
			ReleaseAfter: time.Hour, PollHold: 10 * time.Millisecond,
			Sign: func(g wire.Grant) (wire.SignedGrant, error) { return key.Sign(need(json.Marshal(g))), nil },
			Claim: func(code string) (agents.Claim, error) {
				c, err := id.Claims().Parse(code)
				return agents.Claim{ID: c.ID, MAC: macN(i), IP: c.IP, Expires: c.Expires}, err
			}}).Handler())
		l := firstbyte.New(need(net.Listen("tcp", "127.0.0.1:0")), firstbyte.Config{TLS: &tls.Config{Certificates: []tls.Certificate{*id.Certificate()}}})
		front := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			mu.Lock()
			defer mu.Unlock()
			request, answer := need(httputil.DumpRequest(r, true)), httptest.NewRecorder()
			mux.ServeHTTP(answer, r)
			recorded = append(recorded, map[string]any{"Seed": seed, "Request": string(request), "Status": answer.Code, "Answer": answer.Body.Bytes()})
			maps.Copy(w.Header(), answer.Header())
			w.WriteHeader(answer.Code)
			_, _ = w.Write(answer.Body.Bytes()) // the agent reports a failure
		})}
		go func() { _ = front.Serve(l) }()
		defer func() { fine(front.Close()) }()
		ctx, stop := context.WithTimeout(ctx, testkit.Patience)
		defer stop()
		cfg := agent.Config{Nodes: []string{"https://" + l.Addr().String()}, Trust: pin.NewVerifier(pin.Of(id.CA), now), Key: ed25519.NewKeyFromSeed(seed),
			Claim: need(id.Claims().New([6]byte(need(net.ParseMAC(macN(i)))), netip.MustParseAddr("127.0.0.1"), at)), MAC: macN(i), IP: "127.0.0.1",
			Version: version, BootID: strings.Repeat("ab", 16), Collect: func() wire.Inventory { return hardware(i) }, Installer: fetcher{},
			Console: agent.NewConsole(io.Discard, now)}
		if onlyReport {
			cfg.Reported = func(string) { stop() }
		}
		if _, err := need(agent.New(cfg)).Run(ctx); !onlyReport {
			fine(err)
		}
	}
	runAgent(9, true)
	do(create("t9", 9))
	do(approve("t9"))
	need(as("bob", approve("t9")))

	// The node stops for its upgrade while that agent waits with an approved task.
	var plain, encrypted bytes.Buffer
	w := need(backup.Encrypt(&encrypted, backup.Passphrase("correct horse battery staple"), 10))
	need(backup.Write(ctx, n, io.MultiWriter(w, &plain)))
	fine(w.Close())
	write("state.backup", encrypted.Bytes())
	dump("state.jsonl")
	write("tasks.json", need(json.Marshal(state().Tasks())))
	fine(os.CopyFS(out+"/data", os.DirFS(dir))) // as after a crash: a clean stop would leave no entries to replay
	fine(n.Close())

	start(dir)
	recorded = nil
	runAgent(9, false)
	runAgent(10, true)
	write("agent.json", need(json.MarshalIndent(recorded, "", " ")))
	fine(n.Close())

	info, s, err := backup.ReadPlain(bytes.NewReader(plain.Bytes()))
	fine(err)
	dir = t.TempDir()
	need(consensus.Restore(consensus.Restoring{Dir: dir + "/raft", NodeID: id.Node, Term: info.Term, Created: info.Created, State: s, By: "ann", Logger: log}))
	start(dir)
	do(fleet.Advance{}) // commits after the new epoch
	dump("restored.jsonl")
	fine(n.Close())
}
