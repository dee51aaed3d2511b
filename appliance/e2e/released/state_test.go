package released

import (
	"bytes"
	"encoding/json"
	"io"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/backup"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// addedIn23ec394 lists the fields that 49fb182 did not have and 23ec394 has. New ones go into newer.
var addedIn23ec394 = []string{
	"fleet.State.level", "fleet.Node.Level", "fleet.Policy.ApprovalLife", "fleet.Image.Facts",
	"fleet.Cluster.FirmwareCert", "fleet.Cluster.FirmwareSealed", "fleet.ProfileFile.SignedBy",
	"wire.Inventory.Version", "wire.Inventory.BootKeys", "wire.Disk.Path", "wire.DiskID.Path", "wire.Contents.Local",
	"wire.Plan.Notes", "wire.Layout.Grow", "wire.Layout.NoSeed",
	"wire.ProgressDetails.BytesFromNeighbours", "wire.ProgressDetails.BytesKept", "wire.ProgressDetails.Queue",
	"fleet.State.presets", "fleet.State.batches", "fleet.State.webhooks", "fleet.State.changes",
	"fleet.Task.BatchID", "fleet.Task.BatchPlace", "settings.Settings.Network", "settings.Settings.Names", "audit.Record.Batch", "fleet.Installed.UnseenSince",
	"fleet.Machine.Record", "fleet.Machine.Card", "fleet.Machine.BMC", "fleet.Machine.BMCUser",
	"fleet.Machine.RivalCard", "fleet.Machine.Shared", "fleet.Machine.Rejected",
	"fleet.Record.Labels", "fleet.Record.Note", "fleet.Record.OutOfService", "fleet.Record.Disk",
	"fleet.Record.Address", "fleet.Record.Gateway", "fleet.Record.DNS",
	"fleet.Task.Restart", "fleet.Task.InAdvance", "fleet.Task.NotStarted", "fleet.Approval.Shown", "fleet.NextBoot.Restart", "fleet.NextBoot.InAdvance",
	"fleet.State.bmcNetworks", "fleet.Policy.Power", "fleet.Machine.Power", "fleet.Power.Seq", "fleet.Power.Password", "fleet.Power.Accepted",
	"fleet.Power.CheckedAt", "fleet.Power.Light", "fleet.Power.Request", "fleet.Power.Problem", "fleet.Power.Served", "fleet.Power.Logs",
	"fleet.Power.PowerReading", "fleet.PowerReading.State", "fleet.PowerReading.Protocol", "fleet.PowerReading.Pin",
	"fleet.Consent.InAdvance", "fleet.Consent.Restart", "fleet.NeedKey.consent", "fleet.NeedKey.id", "fleet.NeedKey.set",
}

// onlyAtLevelFirst lists the fields that the rules of later levels do not set.
var onlyAtLevelFirst = []string{"fleet.Machine.Dismissed"}

// unsetIn913f219e lists the fields that 913f219e has, but not in its test data.
var unsetIn913f219e = []string{
	"fleet.Machine.Assigned", // level 4 moves these addresses into the records
	"people.SSO.LocalOff",    // it would shut out the local accounts of the test data
	"wire.DataPart.GUID",     // no rule sets it
}

// addedIn913f219e lists the fields that 23ec394 did not have and 913f219e has.
var addedIn913f219e = []string{
	"fleet.Image.Origin",
	"fleet.Image.Checksum",
	"fleet.Webhook.Events",
	"fleet.Installed.Config",
	"fleet.Installed.User",
	"fleet.Installed.Storage",
	"fleet.Machine.StorageKey",
	"fleet.Machine.Begun",
	"settings.Settings.FastBoot",
	"wire.Plan.FastBoot",
	"wire.Plan.RestartIfSilent",
	"fleet.Installed.FastBoot",
	"fleet.Machine.FastBootKey",
	"fleet.Machine.Hung",
	"fleet.PowerRequest.AfterFastBoot",
	"settings.Settings.Mirror",
	"settings.Settings.Data",
	"settings.Settings.OldData",
	"wire.Plan.Storage",
	"wire.ImageFacts.Mounts",
	"wire.ImageFacts.Var",
	"wire.ImageFacts.MirrorReady",
	"wire.ImageFacts.NoMirror",
	"wire.ImageFacts.Tools",
	"wire.ImageFacts.Entry",
	"wire.ImageFacts.NoEntry",
	"wire.ImageFacts.LoaderSigners",
	"fleet.Task.Silent",
	"fleet.Task.StartTimes",
	"fleet.Machine.StartTimes",
	"fleet.Machine.Readings",
	"fleet.Machine.Checked",
	"fleet.Machine.CheckAsked",
	"fleet.Machine.Accepted",
	"fleet.State.expectations",
	"people.Directory.sso",
	"people.User.Identity",
	"people.User.RefreshToken",
	"people.User.TiedTo",
	"fleet.Approval.TiedTo",
	"wire.ImageFacts.Version",
	"wire.ImageFacts.Config",
	"wire.ImageFacts.ConfigNote",
	"wire.ImageFacts.User",
	"wire.ImageFacts.RootOnLVM",
	"wire.ImageFacts.Unchecked",
	"wire.Inventory.SeedDrives",
	"wire.Disk.Seeds",
	"wire.Plan.Relabel",
	"wire.Plan.SeedsLeft",
	"wire.Layout.GrowVolumes",
	"wire.FirstBoot.Values",
	"fleet.State.certificates",
	"fleet.State.byCertified",
	"fleet.Machine.AgentVersion",
	"audit.Record.Kind",
	"audit.Record.Args",
	"audit.Record.Anchor",
	"fleet.Change.Kind",
	"fleet.Change.Args",
	"fleet.Spec.Preset",
	"settings.NetworkForm.More",
	"wire.FirstBoot.Links",
	"wire.FirstBoot.System",
	"wire.FirstBoot.Ignition",
	"wire.Layout.SeedLast",
	"settings.NetworkForm.NetworkOptions",
	"settings.NetworkOptions.MTU",
	"settings.NetworkOptions.LinkMTU",
	"settings.NetworkOptions.LACPRate",
	"settings.NetworkOptions.Hash",
	"settings.NetworkOptions.OnLink",
	"settings.NetworkOptions.Metric",
	"settings.NetworkOptions.Routes",
	"fleet.Machine.KeptSpec",
	"fleet.Machine.EveryBoot",
	"fleet.Machine.BMCAccount",
	"fleet.Record.Preset",
	"fleet.Record.OtherAddresses",
	"fleet.Machine.ServedOn",
	"fleet.Record.DHCP",
	"fleet.Record.Reserved",
	"fleet.Consent.Power",
	"fleet.NextBoot.AlsoDisks",
	"fleet.Policy.ConfirmShutdowns",
	"fleet.Power.DoubtUntil",
	"fleet.Power.Earlier",
	"fleet.Power.Identity",
	"fleet.Power.Shutdown",
	"fleet.Power.Trusted",
	"fleet.PowerProblem.Identity",
	"fleet.PowerReading.Critical",
	"fleet.PowerReading.Verified",
	"fleet.PowerRequest.OnTrust",
	"fleet.PowerRequest.BringsBack",
	"fleet.PowerRequest.Queued",
	"fleet.ProfileBoot.AlsoDisks",
	"wire.Plan.AlsoErase",
	"wire.PlanDisk.Emptied",
	"fleet.Machine.Erased",
	"fleet.Machine.HalfErased",
	"fleet.Task.Resumed",
	"fleet.Task.Restored",
	"settings.Settings.Erase",
	"settings.Settings.EraseDisks",
	"settings.Settings.EraseOthers",
	"fleet.Evidence.Method",
	"fleet.Batch.Erase",
	"fleet.Change.Erase",
	"wire.Disk.Arrays",
	"wire.Disk.Erasing",
	"wire.Inventory.Detached",
	"wire.Inventory.Unusable",
	"wire.Progress.Disks",
	"wire.Plan.Erasure",
	"wire.PlanDisk.Command",
}

// unsetIn3afa03ff lists the fields that 3afa03ff has, but not in its test data.
var unsetIn3afa03ff = []string{
	"fleet.Acceptance.Faults", "fleet.Allocation.Warned", "fleet.Approval.OverCap", "fleet.Caveat.Profile",
	"fleet.CertifiedDisk.InsteadOf", "fleet.CertifiedDisk.LastSeen", "fleet.CertifiedMachine.AssetTag",
	"fleet.CheckRequest.FirstBoot", "fleet.Machine.FirstReport", "fleet.Machine.History",
	"fleet.Machine.MissingDisks", "fleet.Machine.UnheardCables", "fleet.Membership.FirstApproval",
	"fleet.Membership.NotReached", "fleet.Membership.Spared", "fleet.Node.Unprobed", "fleet.Policy.RefuseConcerns",
	"fleet.PowerRequest.CutBarred", "fleet.ProfileBoot.HostKeys", "fleet.ProfileBoot.Unchosen",
	"fleet.Record.BondMACs", "fleet.Record.WaitingAddresses",
	"fleet.Record.BootsBy", "fleet.Roll.Paused", "fleet.RollPlan.Drain", "fleet.SiteRun.Done",
	"fleet.Spec.Reinstall", "fleet.Task.Faults", "fleet.Task.OverSSH", "fleet.Ticket.Allocation",
	"fleet.Ticket.UsedBy", "fleet.Turn.LastAnswer", "fleet.Turn.Late", "settings.FormIPv6.Label",
	"settings.FormIPv6.Only", "settings.Settings.EraseCommand", "wire.Finding.Hints", "wire.Finding.Text",
	"wire.Finding.WayOn", "wire.Plan.Notes", "wire.Plan.Warnings", "wire.VolumeUUIDs.Label",
}

// addedIn3afa03ff lists the fields that 913f219e did not have and 3afa03ff has.
var addedIn3afa03ff = []string{
	"fleet.State.siteRun",
	"fleet.SiteRun.Number",
	"fleet.SiteRun.ID",
	"fleet.SiteRun.NodeID",
	"fleet.SiteRun.By",
	"fleet.SiteRun.Steps",
	"fleet.SiteRun.Done",
	"fleet.SiteRun.At",
	"fleet.SiteRun.Stopped",
	"wire.Plan.Findings",
	"fleet.ProfileBoot.Unchosen",
	"wire.Disk.UUIDs",
	"wire.CPU.Name",
	"wire.NIC.USBVendor",
	"wire.Inventory.PCILeftOut",
	"wire.DiskHealth.Place",
	"wire.DiskPlace.Bay",
	"wire.DiskPlace.Enclosure",
	"wire.DiskPlace.Slot",
	"wire.ImageFacts.UUIDs",
	"fleet.State.caveats", "fleet.State.longLeases", "fleet.State.leasedTo",
	"fleet.Approval.OverCap",
	"fleet.Erased.Each",
	"fleet.CertifiedDisk.LastSeen",
	"fleet.CertifiedDisk.InsteadOf",
	"settings.Settings.EraseCommand",
	"wire.PlanDisk.Fallback",
	"wire.Inventory.Hidden",
	"wire.EraseOffer.TCG",
	"wire.EraseOffer.Zoned",
	"wire.EraseOffer.WriteAfter",
	"fleet.Task.DisksHeardAt",
	"fleet.Node.Unprobed",
	"fleet.Machine.InventoryRevision",
	"fleet.Spec.Reinstall",
	"fleet.Task.Refusal",
	"wire.TaskError.Replace",
	"wire.TaskError.Failing",
	"wire.TaskError.Trace",
	"fleet.Machine.FailedDisks",
	"fleet.Task.Faults",
	"fleet.Machine.FirstReport",
	"fleet.CheckRequest.FirstBoot",
	"fleet.Acceptance.Faults",
	"fleet.Policy.RefuseConcerns",
	"fleet.Record.BootsBy", "fleet.Record.Address6", "fleet.Record.Gateway6", "settings.NetworkOptions.IPv6",
	"wire.ImageFacts.CPULevel", "wire.ImageFacts.Drivers", "wire.ImageFacts.Initramfs", "wire.ImageFacts.Preparation",
	"wire.Layout.KeepRoot", "wire.Layout.Fence", "wire.PCIDevice.Subsystem", "fleet.Installed.HostKeys",
	"fleet.PowerRequest.CutBarred",
	"fleet.State.machinePools", "fleet.Machine.Membership", "fleet.Machine.HoldersData", "fleet.Task.Holder", "fleet.Approval.Pool", "people.SSO.Holders",
	"fleet.Batch.Roll", "fleet.Task.WaitsForTurn", "fleet.Task.TurnAt",
	"fleet.Machine.History", "fleet.Machine.MissingDisks", "fleet.Machine.UnheardCables",
	"fleet.Machine.Ticket", "fleet.Task.OverSSH", "fleet.ProfileBoot.HostKeys", "wire.Inventory.Uplink",
}

// newer lists the fields that no release has, one to a line.
var newer = []string{
	"fleet.Record.Region", "fleet.Machine.ReportedTo", "fleet.Power.Route", "fleet.Node.Subnets",
	"fleet.Machine.Classification",
	"fleet.Node.Neighbors",
	"fleet.CertifiedMachine.FirmwareAssetTag",
	"fleet.Allocation.Creation",
	"fleet.State.offlineMarks",
	"fleet.State.writtenDisks", "fleet.State.openLosses", "fleet.Task.Redacted",
	"fleet.State.networkSettings", "fleet.Pool.Retired",
	"fleet.Record.BondMACs", "fleet.Record.WaitingAddresses",
	"fleet.Consent.ApprovedImage", "fleet.Turn.Skipped", "fleet.Roll.Stop",
	"fleet.Machine.AllocationIndex", "fleet.Allocation.SuspendedUntil",
	"fleet.PowerRequest.SwitchedAt",
	"wire.Inventory.SBATLevel",
	"wire.Inventory.SecureBootKeys", "wire.ImageFacts.BootChain", "wire.ImageFacts.PrepareRuns",
	"wire.Disk.RevokedBootloaders",
	"wire.Link.SetMAC", "wire.Link.DHCP6", "wire.Link.RA", "wire.Link.Search", "wire.Link.Optional", "wire.LinkRoute.Source",
	"wire.FirstBoot.SSHPorts", "fleet.Installed.SSHPort", "fleet.Installed.Relayed", "settings.NetworkForm.DHCP", "wire.Inventory.Host",
}

// exempt lists the other fields that need no value.
var exempt = []string{
	"fleet.State.events", "fleet.State.asked", "fleet.packs.packer", // never stored
	"fleet.Webhook.Missed",     // set after 50,000 changes
	"fleet.State.olderAudit",   // set after 10,000 records
	"fleet.doneCommands.floor", // set after 16,384 commands; package fleet tests that it is restored
}

// visit records for each field reachable from v whether it has a value anywhere.
func visit(v reflect.Value, set map[string]bool, seen map[uintptr]bool) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() && !seen[v.Pointer()] {
			seen[v.Pointer()] = true
			visit(v.Elem(), set, seen)
		}
	case reflect.Slice, reflect.Map:
		for _, element := range v.Seq2() {
			visit(element, set, seen)
		}
	case reflect.Struct:
		if !strings.Contains(v.Type().PkgPath(), "lpmos") {
			return
		}
		for field, value := range v.Fields() {
			name := v.Type().String() + "." + field.Name
			empty := value.IsZero() || (value.Kind() == reflect.Slice || value.Kind() == reflect.Map) && value.Len() == 0
			set[name] = set[name] || !empty
			visit(value, set, seen)
		}
	}
}

func TestTheTestDataSetsEveryField(t *testing.T) {
	t.Parallel()
	eachRelease(t, func(t *testing.T, r release) {
		_, s := readBackup(t, r.unpack(t))
		set := map[string]bool{}
		visit(reflect.ValueOf(s), set, map[uintptr]bool{})
		listed := slices.Concat(r.lacks, exempt)
		for name, has := range set {
			if !has && !slices.Contains(listed, name) {
				t.Errorf("%s has no value: if the release had it, it is no longer read; if it is new, add it to the list newer", name)
			}
		}
		for _, name := range listed {
			has, reached := set[name]
			if has {
				t.Errorf("%s has a value: remove it from its list", name)
			}
			// An older release's state does not lead to every type.
			if !reached && r.commit == releases[len(releases)-1].commit {
				t.Errorf("%s no longer exists: remove it from its list", name)
			}
		}
	})
}

// recomputed matches what may differ once rules have run: text that is neither hashed nor read by a
// rule, compressed bytes (their tasks are compared unpacked), and the term.
var recomputed = regexp.MustCompile(`\.(logs\.text|plan\.(notes|warnings)|past\.packed|leader\.term)$`)

// records groups the values of a snapshot by kind. It leaves out the history after the index,
// because a node that starts adds to it.
func records(t *testing.T, snapshot []byte, index uint64) map[string]any {
	kinds := map[string]any{}
	add := func(kind string, v any) {
		list, _ := kinds[kind].([]any)
		kinds[kind] = append(list, v)
	}
	for _, line := range slices.Collect(bytes.Lines(snapshot))[1:] {
		var r struct {
			Kind  string
			Value map[string]any
		}
		check(t, json.Unmarshal(line, &r))
		switch {
		case r.Kind == "done":
			for _, command := range r.Value["deeds"].([]any) {
				if command.(map[string]any)["i"].(float64) <= float64(index) {
					add(r.Kind, command)
				}
			}
		case r.Kind != "audit" || r.Value["index"].(float64) <= float64(index):
			add(r.Kind, r.Value)
		}
	}
	return kinds
}

// sameState compares a state with one that the release wrote to a file.
func sameState(t *testing.T, dir, file string, s *fleet.State, free *regexp.Regexp) {
	t.Helper()
	var header struct{ Index uint64 }
	check(t, json.NewDecoder(bytes.NewReader(read(t, dir+"/state.jsonl"))).Decode(&header))
	var now bytes.Buffer
	check(t, s.Snapshot().Write(&now))
	was, is := records(t, read(t, dir+"/"+file), header.Index), records(t, now.Bytes(), header.Index)
	// What a starting node adds to the audit is also a change for the webhooks.
	hadChanges, _ := was["change"].([]any)
	hasChanges, _ := is["change"].([]any)
	is["change"] = hasChanges[:min(len(hasChanges), len(hadChanges))]
	kept(t, "state", was, is, free)
	check(t, audit.Verify(s.AuditTrail()))
}

func sameTasks(t *testing.T, dir string, s *fleet.State, free *regexp.Regexp) {
	t.Helper()
	now, err := json.Marshal(s.Tasks())
	check(t, err)
	kept(t, "tasks", decode(t, read(t, dir+"/tasks.json")), decode(t, now), free)
}

func decrypt(t *testing.T, dir string) *io.SectionReader {
	file := bytes.NewReader(read(t, dir+"/state.backup"))
	plain, err := backup.Decrypt(file, file.Size(), backup.Passphrase("correct horse battery staple"))
	check(t, err)
	return plain
}

func readBackup(t *testing.T, dir string) (backup.Info, *fleet.State) {
	info, s, err := backup.ReadPlain(decrypt(t, dir))
	check(t, err)
	return info, s
}

func TestTheDataDirectoryKeepsEveryValue(t *testing.T) {
	t.Parallel()
	eachRelease(t, func(t *testing.T, r release) {
		dir := r.unpack(t)
		s := stateOf(open(t, dir+"/data/raft"))
		sameState(t, dir, "state.jsonl", s, recomputed)
		sameTasks(t, dir, s, recomputed)
	})
}

func TestTheBackupKeepsEveryValue(t *testing.T) {
	t.Parallel()
	eachRelease(t, func(t *testing.T, r release) {
		dir := r.unpack(t)
		info, s := readBackup(t, dir)
		sameState(t, dir, "state.jsonl", s, nil)
		sameTasks(t, dir, s, nil)

		_, err := consensus.Restore(consensus.Restoring{Dir: dir + "/new", NodeID: s.Leader().NodeID, Term: info.Term, Created: info.Created, State: s, By: "ann", Logger: quiet})
		check(t, err)
		sameState(t, dir, "restored.jsonl", stateOf(open(t, dir+"/new")), recomputed)
	})
}

func TestTheBackupKeepsItsHeader(t *testing.T) {
	t.Parallel()
	eachRelease(t, func(t *testing.T, r release) {
		dir := r.unpack(t)
		var was any
		check(t, json.NewDecoder(decrypt(t, dir)).Decode(&was))
		info, _ := readBackup(t, dir)
		now, err := json.Marshal(info)
		check(t, err)
		kept(t, "header", was, decode(t, now), nil)
	})
}
