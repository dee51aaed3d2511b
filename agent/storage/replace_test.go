package storage

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

var mirror = wire.Storage{Mirror: &wire.Mirror{Arrays: []wire.SystemArray{{Name: "esp"}, {Name: "root"}}}}

const survivorsESP = "eeeeeeee-1111-4222-8333-444444444444"

// systemTable is that of a mirror's disk, as sfdisk reads it.
func systemTable(label string, bytes uint64) string {
	seed := wire.SeedStart(bytes, label, 512) / 512
	if label == "dos" {
		return fmt.Sprintf("label: dos\n1 : start=6144, size=8192, type=fd, bootable\n2 : start=%d, size=8192, type=e\n", seed)
	}
	return fmt.Sprintf(`label: gpt
1 : start=6144, size=8192, type=R, name="a, uuid=b"
2 : start=%d, size=8192, type=EBD0A0A2-B9E5-4433-87C0-68B6B72699C7, name=cidata
14 : start=2048, size=2048, type=21686148-6449-6E6F-744E-656564454649
15 : start=4096, size=2048, type=U, uuid=%s
`, seed, survivorsESP)
}

// withLostDisk has a mirror on sda alone, and the blank disk "new", which is smaller and just large enough.
func withLostDisk(t *testing.T, plan wire.Storage, label string, homes ...string) *machine {
	m := newMachine(t, plan, homes...)
	m.disk("sda", "OLD", 20*mib)
	m.disk("new", "NEW 1", 14*mib)
	m.write("dev/sda", strings.Repeat("b", 440)+string(make([]byte, 100<<10))+"core")
	m.do(os.Truncate(m.path("dev/sda"), 20*mib))
	m.tool(systemTable(label, 20*mib), "sfdisk", m.path("dev/sda"))
	for number, bytes := range map[int]int64{1: 4 * mib, 2: 4 * mib, 14: mib, 15: mib} {
		m.partition("sda", number, bytes)
	}
	m.write("dev/sda2", "seed")
	m.write("dev/sda14", "loader")
	m.array("md127", "root", "sda1 1 in_sync")
	if label == "gpt" {
		m.array("md126", "esp", "sda15 1 in_sync")
	}
	m.mount("md127", "/", "/")
	return m
}

// layout is a disk's table without its names and ids.
func (m *machine) layout(disk string) string {
	dump := m.tool("", "sfdisk", "--dump", m.path("dev/"+disk))
	return regexp.MustCompile(`/\S*/`+disk+`|label-id.*|, uuid=\S{36}`).ReplaceAllString(dump, "")
}

func (m *machine) hasBootCode() bool { return m.read("dev/new")[:440] == m.read("dev/sda")[:440] }

func TestAReplacementBootsOnlyOnceItIsComplete(t *testing.T) {
	t.Parallel()
	m := withLostDisk(t, mirror, "gpt")
	m.disk("sdb", "DYING", 20*mib)
	m.partition("sdb", 1, 0)
	m.partition("sdb", 15, 0)
	m.array("md127", "root", "sdb1 none faulty")
	m.array("md126", "esp", "sdb15 0 in_sync")
	m.write("sys/firmware/efi/systab", "")
	m.write("entries", "BootOrder: 0001,0003,0002,0000\n"+
		"Boot0000* UiApp\tFvVol(1)\nBoot0001* PXE\tPciRoot(0x0)/MAC(525400000001,1)\n"+
		"Boot0002* LPMOS 2\tHD(15,GPT,"+survivorsESP+`,0x1000,0x800)/File(\EFI\debian\shimx64.efi)`+"\n"+
		"Boot0003* LPMOS\tHD(15,GPT,"+guid+`,0x1000,0x800)/\EFI\debian\shimx64.efi`+"\n")

	m.write("interrupt-md126", "")
	m.fails("root: in sync", "replace", "NEW 1")
	if m.hasBootCode() || !strings.Contains(m.run("status"), "is incomplete") {
		t.Fatal("an unfinished disk has boot code, or passes for finished")
	}
	m.run("replace", m.path("dev/new"))

	m.disk("want", "", 14*mib)
	m.tool(systemTable("gpt", 14*mib), "sfdisk", m.path("dev/want"))
	if got, want := m.layout("new"), m.layout("want"); got != want {
		t.Errorf("the new table is\n%s\nwant\n%s", got, want)
	}
	table := m.tool("", "sfdisk", "--dump", m.path("dev/new"))
	for _, id := range regexp.MustCompile(`(id: |uuid=)\S{36}`).FindAllString(m.tool("", "sfdisk", "--dump", m.path("dev/sda")), -1) {
		if strings.Contains(table, id) {
			t.Errorf("both disks have %s", id)
		}
	}
	if !m.hasBootCode() || m.read("dev/new2") != "seed" || m.read("dev/new14") != "loader" {
		t.Error("the boot code, the seed or the BIOS boot partition is missing")
	}
	log := strings.ReplaceAll(m.read("log"), m.root, "")
	for _, want := range []string{
		"mdadm /dev/md126 --fail /dev/sdb15", "mdadm /dev/md127 --add /dev/new1", "efibootmgr --bootnum 0003 --delete-bootnum",
		`efibootmgr --create-only --disk /dev/new --part 15 --label LPMOS --loader \EFI\debian\shimx64.efi`,
		"efibootmgr --bootorder 0001,0002,0009,0000",
	} {
		if strings.Count(log, want+"\n") != 1 {
			t.Errorf("%q was not run once:\n%s", want, log)
		}
	}
	if said := m.run("replace", "new"); !strings.Contains(said, "nothing was changed") {
		t.Errorf("once more, it says\n%s", said)
	}
}

func TestAUsedReplacementWithAnMBRGetsTheLoaderBeforeItsPartitions(t *testing.T) {
	t.Parallel()
	m := withLostDisk(t, wire.Storage{Mirror: &wire.Mirror{Arrays: []wire.SystemArray{{Name: "root"}}}}, "dos")
	m.tool("label: gpt\n", "sfdisk", m.path("dev/new"))
	m.run("replace", "new", "--erase", "NEW 1")
	m.disk("want", "", 14*mib)
	m.tool(systemTable("dos", 14*mib), "sfdisk", m.path("dev/want"))
	if got, want := m.layout("new"), m.layout("want"); got != want {
		t.Errorf("the new table is\n%s\nwant\n%s", got, want)
	}
	if !m.hasBootCode() || m.read("dev/new")[512:3*mib] != m.read("dev/sda")[512:3*mib] {
		t.Error("the boot code or the loader behind it is missing")
	}
}

func TestAReplacementThatCannotBootIsNotReportedAsInSync(t *testing.T) {
	t.Parallel()
	n := newNode(t, http.StatusNoContent)
	m := withLostDisk(t, mirror, "gpt", n.home)
	inSync := func() (disks string) {
		m.run("report")
		for _, a := range (<-n.reports).Arrays {
			for _, member := range a.Members {
				if a.Name == "root" && member.State == wire.MemberInSync {
					disks += member.Serial + ";"
				}
			}
		}
		return disks
	}
	m.write("interrupt-md126", "")
	m.fails("root: in sync", "replace", "new")
	if got := inSync(); got != "OLD;" {
		t.Errorf("before it has boot code, %s are in sync", got)
	}
	m.run("replace", "new")
	if got := inSync(); got != "NEW 1;OLD;" {
		t.Errorf("in the end, %s are in sync", got)
	}
}

var mirrorAndData = wire.Storage{Mirror: mirror.Mirror, Data: []wire.DataSet{{Name: "srv", RAID: wire.RAID1}}}

func (m *machine) degradeData() {
	m.disk("sdc", "DATA", 14*mib)
	m.partition("sdc", 1, 6*mib)
	m.array("md125", "srv", "sdc1 1 in_sync")
	m.write("etc/lpmos/disks/srv.made", "uuid-srv\n")
}

func TestAReplacementForADataDiskCanBeKeptLater(t *testing.T) {
	t.Parallel()
	m := withLostDisk(t, mirrorAndData, "gpt")
	m.degradeData()
	m.run("replace", "--array=srv", "new")
	want := regexp.MustCompile(`\n1 : start= +2048, size= +12288, type=A19D880F-\S+ name="lpmos-srv"\n$`)
	if got := m.layout("new"); !want.MatchString(got) || m.hasBootCode() || !strings.Contains(m.read("log"), "md125 --add") {
		t.Errorf("the table is\n%s\nafter\n%s", got, m.read("log"))
	}
}

func TestARefusedReplacementChangesNothing(t *testing.T) {
	t.Parallel()
	used := func(m *machine) { m.tool("label: gpt\n", "sfdisk", m.path("dev/new")) }
	for _, c := range []struct {
		want  string
		args  string
		setUp func(m *machine)
	}{
		{"not a whole disk", "sda1", func(*machine) {}},
		{"multiple disks", "OLD", func(m *machine) { m.disk("new", "OLD", 14*mib) }},
		{"needs 14680064", "new", func(m *machine) { m.disk("new", "NEW 1", 14*mib-512) }},
		{"4096-byte sectors", "new", func(m *machine) { m.write("sys/block/new/queue/logical_block_size", "4096\n") }},
		{"not blank (gpt on new); to erase it, add: --erase 'NEW 1'", "new", used},
		{"but this disk is NEW 1", "new --erase OLD", used},
		{"unknown data", "new", func(m *machine) { m.write("dev/new", "secrets") }},
		{"is mounted", "new", func(m *machine) { m.mount("new", "/", "/mnt") }},
		{"swap", "new", func(m *machine) { m.write("proc/swaps", "/dev/new partition\n") }},
		{"in use by", "new", func(m *machine) { m.write("sys/block/new/holders/dm-0", "") }},
		{"multiple arrays are degraded (root srv)", "new", (*machine).degradeData},
		{"not managed by LPMOS", "new --array other", func(*machine) {}},
		{"no array is missing a disk", "new", func(m *machine) {
			m.array("md127", "root", "sdb1 0 in_sync")
			m.array("md126", "esp", "sdb15 0 in_sync")
		}},
		{"no source disk", "sda --erase OLD", func(m *machine) { m.array("md126", "esp", "sda15 none faulty", "sdb15 0 in_sync") }},
		{"array var is not active on the root disk", "new", func(m *machine) {
			m.write(configPath, m.read(configPath)+"array var\n")
			m.array("md124", "var", "sdb3 0 in_sync")
		}},
		{"created by the OS", "new", func(m *machine) {
			m.write(configPath, strings.Replace(m.read(configPath), "\nmirror agent", "\nmirror system", 1))
		}},
	} {
		m := withLostDisk(t, mirrorAndData, "gpt")
		c.setUp(m)
		before := m.read("dev/new")
		m.fails(c.want, append([]string{"replace"}, strings.Fields(c.args)...)...)
		if log := m.read("log"); m.read("dev/new") != before || strings.Count(log, "\n") != strings.Count(log, "--detail") {
			t.Errorf("%s: the disk or an array was changed:\n%s", c.want, log)
		}
	}
}

// A disk that has dropped out of its arrays may still be the one whose copy of the first-boot data the OS has opened.
func TestAReplacementClosesTheEncryptedFirstBootData(t *testing.T) {
	t.Parallel()
	m := withLostDisk(t, mirror, "gpt")
	m.write("sys/block/new/holders/dm-1", "")
	m.write("sys/block/dm-1/dm/name", "lpmos-seed\n")
	m.run("replace", "new")
	if log := m.read("log"); !strings.Contains(log, "cryptsetup close lpmos-seed\n") || !m.hasBootCode() {
		t.Errorf("the volume is still open, or the disk does not boot:\n%s", log)
	}
}
