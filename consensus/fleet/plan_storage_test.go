package fleet

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// readyImage is debian-12, prepared for a mirror and for data disks.
func readyImage() PutImage {
	put := imageWithFacts()
	f := put.Image.Facts
	f.Version, f.Config, f.MirrorReady = wire.FactsVersion, wire.ConfigCloudInit, true
	f.Mounts = []wire.ImageMount{{Partition: 2, Path: "/"}, {Partition: 1, Path: "/boot/efi"}}
	f.Tools = []wire.Tool{wire.ToolLVM, wire.ToolMdadm, wire.ToolExt4, wire.ToolXFS}
	return put
}

func spinning(d *wire.Disk) { d.Rotational = true }

// inArray makes a disk a member of somebody else's Linux RAID.
func inArray(array string, members int) func(*wire.Disk) {
	return func(d *wire.Disk) {
		d.Contents.Signatures = []string{"md"}
		d.Arrays = []wire.ArrayPart{{Kind: "md", Array: array, Member: d.Serial, Members: members}}
	}
}

// fourDisks are two small and two large ones.
func fourDisks() []wire.Disk {
	return []wire.Disk{disk("C", 4000, spinning), disk("A", 480), disk("D", 4000, spinning), disk("B", 480)}
}

var srvMirror = []DataDisks{{RAID: wire.RAID1, Mount: "/srv"}}

// checkStoragePlan checks that each disk has one part, and is erased exactly if that part needs it.
func checkStoragePlan(t interface{ Fatalf(string, ...any) }, p *wire.Plan, set Settings) {
	parts := map[wire.DiskID]string{p.Erase.DiskID: "written"}
	give := func(id wire.DiskID, part string) {
		if parts[id] != "" {
			t.Fatalf("disk %s has two parts in %s", id, plain.JSON(p))
		}
		parts[id] = part
	}
	if p.Storage != nil {
		if p.Storage.Mirror != nil {
			give(p.Storage.Mirror.Second, "written")
		}
		for _, data := range p.Storage.Data {
			for _, part := range data.Parts {
				give(part.Disk, map[bool]string{true: "kept", false: "written"}[data.Kept])
			}
		}
	}
	for _, d := range p.Disks() {
		if want := map[bool]string{true: "", false: "written"}[d.Emptied]; parts[d.DiskID] != want && p.Installs() {
			t.Fatalf("disk %s is erased, and its part is %q in %s", d, parts[d.DiskID], plain.JSON(p))
		}
		if part, isData := planning.DataPartition(d.Contents); isData && set.OldData == KeepData && part.Filesystem != "" && !d.Contents.NoHead {
			t.Fatalf("data is to be kept, and disk %s is erased in %s", d, plain.JSON(p))
		}
		delete(parts, d.DiskID)
	}
	for _, d := range p.Untouched {
		if parts[d.DiskID] == "kept" {
			delete(parts, d.DiskID)
		}
	}
	if len(parts) > 0 {
		t.Fatalf("%v are not listed as they should be in %s", parts, plain.JSON(p))
	}
}

// layoutOf words a plan as "A+B srv=C+D", with "kept " before a set that is, and "-E" for a disk that is emptied.
func layoutOf(p wire.Plan) string {
	text := p.Erase.String()
	if mirror := planning.PlannedMirror(&p); mirror != nil {
		text += "+" + mirror.Second.String()
	}
	if p.Storage != nil {
		for _, set := range p.Storage.Data {
			var disks []string
			for _, part := range set.Parts {
				disks = append(disks, part.Disk.String())
			}
			if set.Kept {
				text += " kept"
			}
			text += " " + set.Name + "=" + strings.Join(disks, "+")
		}
	}
	for _, d := range p.AlsoErase {
		if d.Emptied {
			text += " -" + d.String()
		}
	}
	return text
}

// wantLayout compares a plan with want, or its refusal with a want that begins with "!". One of its warnings
// has to have warns in it.
func wantLayout(t *testing.T, p wire.Plan, err error, want, warns string) {
	t.Helper()
	if refusal, isRefusal := strings.CutPrefix(want, "!"); isRefusal {
		wantError(t, err, refusal)
		return
	}
	if err != nil {
		t.Fatal(err)
	}
	p = *finding.WordedPlan(&p)
	if got := layoutOf(p); got != want || !strings.Contains(strings.Join(p.Warnings, "\n"), warns) {
		t.Errorf("got %s with the warnings %q, want %s with %q", got, p.Warnings, want, warns)
	}
}

func TestAnImageThatCannotDoItIsRefusedBeforeAnyMachineHasReported(t *testing.T) {
	t.Parallel()
	const says = "it has no mdadm; prepare it with lpmos image prepare debian-12 --mirror"
	put := readyImage()
	put.Image.Facts.MirrorReady, put.Image.Facts.NoMirror = false, "it has no mdadm"
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, put, PutMachines{[]MachineEdit{{NewID: "m1", MACs: []string{mac1}}}})
	b := createWith("t1", Settings{Mirror: true})
	wantError(t, r.refused(Invalid, b), says)
	_, _, err := r.s.Draft(CreateBatch{Settings: b.Spec.Settings}, BatchPlan{MachineID: "m1"}, r.at)
	wantError(t, err, says)
}
