package planner

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

func onBus(transport string) func(*wire.Disk) { return func(d *wire.Disk) { d.Transport = transport } }

// inArray makes a disk a member of somebody else's Linux RAID.
func inArray(array string, members int) func(*wire.Disk) {
	return func(d *wire.Disk) {
		d.Contents.Signatures = []string{"md"}
		d.Arrays = []wire.ArrayPart{{Kind: "md", Array: array, Member: d.Serial, Members: members}}
	}
}

func dataOf(t testing.TB, entries string) (data []settings.DataDisks) {
	t.Helper()
	if err := json.Unmarshal([]byte("["+entries+"]"), &data); err != nil {
		t.Fatal(err)
	}
	return data
}

func planStorage(t *testing.T, img *planning.Image, set settings.Settings, disks ...wire.Disk) (wire.Plan, error) {
	t.Helper()
	if err := set.Check(); err != nil {
		t.Fatal(err)
	}
	p, err := planFor(waitingMachine(currentInventory(disks...)), set, img)
	if err == nil {
		checkStoragePlan(t, &p, set)
	}
	return p, err
}

// checkStoragePlan checks that each disk has one part, and is erased exactly if that part needs it.
func checkStoragePlan(t *testing.T, p *wire.Plan, set settings.Settings) {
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
		if part, isData := planning.DataPartition(d.Contents); isData && set.OldData == settings.KeepData && part.Filesystem != "" && !d.Contents.NoHead {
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
	if got := layoutOf(p); got != want || !strings.Contains(strings.Join(p.Warnings, "\n"), warns) {
		t.Errorf("got %s with the warnings %q, want %s with %q", got, p.Warnings, want, warns)
	}
}

func TestAMirrorGetsAPair(t *testing.T) {
	t.Parallel()
	a, b := disk("A", 480), disk("B", 480)
	fourK := disk("K", 480, func(d *wire.Disk) { d.LogicalSector = 4096 })
	path1, path2 := sda(), sda()
	path1.Path, path2.Path, path2.Name = "p1", "p2", "sdz"
	device := []wire.Disk{namespace("n1", false), namespace("n2", false)}
	for name, c := range map[string]struct {
		disks             []wire.Disk
		disk, want, warns string
	}{
		"the smallest":        {fourDisks(), "", "A+B", ""},
		"by a rule":           {fourDisks(), "hdd", "C+D", ""},
		"the largest":         {fourDisks(), "largest", "C+D", ""},
		"alike before small":  {append(fourDisks(), disk("S", 32), disk("H", 480, spinning)), "", "A+B", ""},
		"nearly one size":     {[]wire.Disk{disk("S", 100), disk("X", 1000), disk("Y", 1002)}, "", "X+Y", ""},
		"of two makers":       {[]wire.Disk{a, disk("M", 512), disk("X", 4000), disk("Y", 4000)}, "", "A+M", "32 GB of disk M"},
		"equal before alike":  {[]wire.Disk{a, disk("M", 512), disk("N", 512)}, "", "M+N", ""},
		"other sizes":         {[]wire.Disk{a, disk("L", 960)}, "", "A+L", "480 GB of disk L"},
		"other kinds":         {[]wire.Disk{a, disk("H", 480, spinning)}, "", "A+H", "of different types"},
		"both named":          {fourDisks(), "D, a", "D+A", "differ in size"},
		"one named":           {fourDisks(), "D", "D+C", ""},
		"one disk":            {[]wire.Disk{a}, "", "!a mirror requires two disks, but A is the only disk", ""},
		"too small":           {[]wire.Disk{a, disk("S", 1)}, "", "!too small", ""},
		"USB by a rule":       {[]wire.Disk{a, disk("U", 480, onBus("usb"))}, "", "!removable; select it", ""},
		"USB by name":         {[]wire.Disk{a, disk("U", 480, onBus("usb"))}, "A,U", "A+U", "disk U is removable"},
		"SAN":                 {[]wire.Disk{a, disk("N", 480, onBus("fc"))}, "A", "!network storage", ""},
		"other sectors":       {[]wire.Disk{a, fourK}, "A,K", "!has 4096-byte sectors", ""},
		"two paths":           {[]wire.Disk{path1, path2}, "", "!a mirror requires two disks", ""},
		"two paths by name":   {[]wire.Disk{path1, path2}, "p1,p2", "!are the same disk", ""},
		"namespaces":          {device, "", "!namespaces on the same NVMe device", ""},
		"namespaces by name":  {device, "n1,n2", "NVME+NVME", "they would fail together"},
		"no such disk":        {fourDisks(), "A,Z", `!has the serial number, WWN or path "Z"`, ""},
		"an old mirror":       {[]wire.Disk{disk("A", 480, inArray("x", 2)), disk("B", 480, inArray("y", 2)), disk("C", 480, inArray("x", 2)), disk("D", 480, inArray("y", 2))}, "smallest", "A+C", ""},
		"part of an array":    {[]wire.Disk{disk("A", 480, inArray("x", 3)), disk("B", 480, inArray("x", 3)), disk("C", 480, inArray("x", 3))}, "", "!add --erase-others", ""},
		"beside an array":     {[]wire.Disk{disk("X", 9, inArray("x", 3)), disk("Y", 9, inArray("x", 3)), disk("Z", 9, inArray("x", 3)), a, b}, "", "A+B", ""},
		"a stranger's member": {[]wire.Disk{disk("A", 480, inArray("x", 2)), b}, "", "!contains md; select it", ""},
		"that member by name": {[]wire.Disk{disk("A", 480, inArray("x", 2)), b}, "A", "A+B", "disk A contains md"},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := planStorage(t, readyImage(), settings.Settings{Mirror: true, Disk: c.disk}, c.disks...)
			wantLayout(t, p, err, c.want, c.warns)
		})
	}
}

func TestTheArraysOfAMirrorFitTheSmallerDisk(t *testing.T) {
	t.Parallel()
	end := wire.SeedStart(480*gb, "gpt", 512)
	img := readyImage()
	p, err := planStorage(t, img, settings.Settings{Mirror: true, Disk: "C,A"}, fourDisks()...)
	want := []wire.SystemArray{{Name: "esp", Partition: 1, Mount: "/boot/efi", SizeBytes: 99 << 20}, {Name: "root", Partition: 2, Mount: "/", SizeBytes: end - 100<<20}}
	if err != nil || !slices.Equal(p.Storage.Mirror.Arrays, want) || p.Layout.Grow.ToBytes != want[1].SizeBytes {
		t.Fatalf("%v: %s", err, plain.JSON(p))
	}

	f := img.Facts
	f.Partitions = append(f.Partitions, wire.Partition{Number: 3, StartBytes: 1100 << 20, SizeBytes: 500 << 20, Type: "Linux", Filesystem: "ext4"})
	f.Root, f.Var, f.Mounts = 0, 3, append(f.Mounts, wire.ImageMount{Partition: 3, Path: "/var"})
	want[1].SizeBytes = gb
	want = append(want, wire.SystemArray{Name: "var", Partition: 3, Mount: "/var", SizeBytes: end - 1100<<20})
	p, err = planStorage(t, img, settings.Settings{Mirror: true}, fourDisks()...)
	if err != nil || !slices.Equal(p.Storage.Mirror.Arrays, want) {
		t.Fatalf("with /var: %v: %s", err, plain.JSON(p))
	}
	p, err = planStorage(t, img, settings.Settings{}, fourDisks()...)
	if err != nil || p.Storage != nil || *p.Layout.Grow != (wire.Growth{Partition: 3, FromBytes: 500 << 20, ToBytes: want[2].SizeBytes}) {
		t.Fatalf("with /var on one disk: %v: %s", err, plain.JSON(p))
	}
}

func TestTheKernelNeedsADriverForEveryDiskInUse(t *testing.T) {
	t.Parallel()
	img, reported := readyImage(), currentInventory(fourDisks()...)
	img.Facts.Lacks = []string{"mpt3sas"}
	reported.PCI = []wire.PCIDevice{{Address: "0000:01:00.0", Driver: "mpt3sas"}}
	reported.Disks[2].Path, reported.Disks[3].Path = "pci-0000:01:00.0-sas-1", "pci-0000:01:00.0-sas-2"
	p, err := planFor(waitingMachine(reported), settings.Settings{Mirror: true, Data: dataOf(t, `{"raid":"1","mount":"/srv"}`)}, img)
	wantLayout(t, p, err, "A+B srv=C+D", "sd-B (mpt3sas), so the OS would not find that half of its mirror")
	wantLayout(t, p, err, "A+B srv=C+D", "sd-D (mpt3sas), so the OS would not find that data disk")
}

func TestDataDisksAreChosenFromThoseThatAreLeft(t *testing.T) {
	t.Parallel()
	six := append(fourDisks(), disk("E", 4000, spinning), disk("N", 1600, onBus("nvme")))
	strange := append(fourDisks(), disk("U", 4000, onBus("usb")), disk("SAN", 4000, onBus("iscsi")))
	oneArray := []wire.Disk{disk("A", 480, inArray("x", 4)), disk("B", 480, inArray("x", 4)), disk("C", 900, inArray("x", 4)), disk("D", 900, inArray("x", 4))}
	for name, c := range map[string]struct {
		disks             []wire.Disk
		data, want, warns string
	}{
		"two mirrors":        {fourDisks(), `{"raid":"1","mount":"/srv"}`, "A+B srv=C+D", ""},
		"no USB and no SAN":  {strange, `{"raid":"1","mount":"/srv"}`, "A+B srv=C+D", ""},
		"unless named":       {strange, `{"disks":"SAN","mount":"/srv"}`, "A+B srv=SAN", "disk SAN is network storage"},
		"each by itself":     {fourDisks(), `{"mount":"/disk{n}"}`, "A+B disk1=C disk2=D", ""},
		"two entries":        {six, `{"disks":"nvme","mount":"/fast"},{"raid":"5","mount":"/srv"}`, "A+B fast=N srv=C+D+E", ""},
		"a count of alike":   {six, `{"raid":"1","count":2,"mount":"/srv"}`, "A+B srv=C+D", ""},
		"all the largest":    {six, `{"disks":"largest","raid":"5","mount":"/srv"}`, "A+B srv=C+D+E", ""},
		"the largest":        {six, `{"disks":"largest","mount":"/srv"}`, "A+B srv=C", ""},
		"unlike":             {six, `{"raid":"6","mount":"/srv"}`, "A+B srv=N+C+D+E", "differ in size"},
		"RAID 0":             {fourDisks(), `{"raid":"0","mount":"/srv"}`, "A+B srv=C+D", "all of its data is lost"},
		"a wide RAID 1":      {six, `{"disks":"hdd","raid":"1","mount":"/srv"}`, "A+B srv=C+D+E", "capacity of only one disk"},
		"names come first":   {fourDisks(), `{"disks":"B,A","raid":"1","mount":"/srv"}`, "C+D srv=B+A", ""},
		"too few":            {fourDisks(), `{"raid":"5","mount":"/srv"}`, "!RAID 5 at /srv requires 3 disks, but machine ser1 has 2 left", ""},
		"none match":         {fourDisks(), `{"disks":"nvme","mount":"/srv"}`, `!has 0 left matching rule "nvme"`, ""},
		"too many":           {fourDisks(), `{"mount":"/srv"}`, "!only one can be mounted there", ""},
		"named twice":        {fourDisks(), `{"disks":"C","mount":"/a"},{"disks":"C","mount":"/b"}`, "!used by another data set", ""},
		"one is passed over": {append(fourDisks(), disk("X", 4000, inArray("x", 2))), `{"mount":"/disk{n}"}`, "A+B disk1=C disk2=D", "X (4 TB) is not used for /disk{n}: contains md"},
		"one old array":      {oneArray, `{"raid":"1","mount":"/srv"}`, "A+B srv=C+D", ""},
		"a part of it":       {oneArray, `{"count":1,"mount":"/srv"}`, "!spanning a disk that this plan does not erase", ""},
		"volumes":            {fourDisks(), `{"volumes":[{"mount":"/srv"}]}`, "A+B srv-vg=C+D", "span 2 disks without RAID"},
		"too large":          {fourDisks(), `{"raid":"1","volumes":[{"mount":"/a","size":"4TB"}]}`, "!volume /a requires 4 TB", ""},
		"too small for xfs":  {fourDisks(), `{"raid":"1","filesystem":"xfs","volumes":[{"mount":"/a","size":"100MB"}]}`, "!xfs requires at least", ""},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := planStorage(t, readyImage(), settings.Settings{Mirror: true, Data: dataOf(t, c.data), OldData: settings.EraseData}, c.disks...)
			wantLayout(t, p, err, c.want, c.warns)
		})
	}
	p, err := planStorage(t, readyImage(), settings.Settings{Data: dataOf(t, `{"count":1,"mount":"/srv"}`), EraseOthers: wire.EraseQuick}, oneArray...)
	wantLayout(t, p, err, "A srv=B -C -D", "")
}

func TestTheSizesOfDataSets(t *testing.T) {
	t.Parallel()
	disks := []wire.Disk{disk("A", 100), disk("C", 1000), disk("D", 1000), disk("E", 1000), disk("F", 1005)}
	for level, gigabytes := range map[string]uint64{"0": 4000, "1": 1000, "5": 3000, "6": 2000, "10": 2000, "": 4005} {
		data := dataOf(t, fmt.Sprintf(`{"raid":%q,"volumes":[{"mount":"/a","size":"25%%"},{"mount":"/b","size":"100GiB","filesystem":"xfs"},{"mount":"/c"}]}`, level))
		p, err := planStorage(t, readyImage(), settings.Settings{Data: data}, disks...)
		if err != nil {
			t.Fatal(err)
		}
		set := p.Storage.Data[0]
		want := []wire.DataVolume{{Name: "a", SizeBytes: set.SizeBytes / 4 &^ ((4 << 20) - 1), Filesystem: "ext4", Mount: "/a"},
			{Name: "b", SizeBytes: 100 << 30, Filesystem: "xfs", Mount: "/b"}, {Name: "c", Filesystem: "ext4", Mount: "/c"}}
		evenParts := set.Parts[3].SizeBytes == set.Parts[0].SizeBytes
		if set.SizeBytes/gb != gigabytes-1 || !slices.Equal(set.Volumes, want) || evenParts != (level != "") {
			t.Errorf("RAID %q: %s, want a little under %d GB and %v", level, plain.JSON(set), gigabytes, want)
		}
	}
}

func TestCheckRefusesAnImageThatCannotDoIt(t *testing.T) {
	t.Parallel()
	xfs := settings.Settings{Data: dataOf(t, `{"raid":"1","filesystem":"xfs","volumes":[{"mount":"/srv"}]}`)}
	for name, c := range map[string]struct {
		set    settings.Settings
		change func(*wire.ImageFacts)
		says   string
	}{
		"not ready": {settings.Settings{Mirror: true}, func(f *wire.ImageFacts) { f.MirrorReady, f.NoMirror = false, "it has no mdadm" },
			"it has no mdadm; prepare it with lpmos image prepare debian-12 --mirror"},
		"Talos":         {settings.Settings{Mirror: true}, func(f *wire.ImageFacts) { f.Config = wire.ConfigTalos }, "install without a mirror"},
		"no tools":      {xfs, func(f *wire.ImageFacts) { f.Tools = f.Tools[1:3] }, "lacks lvm and mkfs.xfs for the data disks at /srv; add the tools with lpmos image prepare debian-12 --data"},
		"no cloud-init": {xfs, func(f *wire.ImageFacts) { f.Config = wire.ConfigNone }, "require cloud-init"},
		"Ignition":      {xfs, func(f *wire.ImageFacts) { f.Config = wire.ConfigCoreOS }, "in the user data instead"},
		"no seed":       {xfs, func(f *wire.ImageFacts) { f.NoSeed = "its table is full" }, "its table is full"},
		"its own mount": {xfs, func(f *wire.ImageFacts) { f.Mounts[1].Path = "/srv/www" }, "would hide"},
	} {
		t.Run(name, func(t *testing.T) {
			img := readyImage()
			c.change(img.Facts)
			for _, m := range []*planning.Machine{nil, {ID: "m1", Name: "ser1"}} {
				err := Check(planning.Input{Machine: m, Settings: c.set, Image: img})
				wantError(t, err, c.says)
				if got := refusal.CodeOf(err); got != refusal.Invalid {
					t.Errorf("the code is %q, want %q", got, refusal.Invalid)
				}
			}
		})
	}
}
