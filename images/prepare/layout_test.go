package prepare

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/examine"
)

// rearranged copies an image into the layout for the options.
func rearranged(t *testing.T, image string, o Options) (string, *layout) {
	t.Helper()
	src := openDisk(t, image)
	sys, err := inspect(src, o)
	must(t, err)
	lay, err := arrange(sys, o)
	must(t, err)
	f, err := os.Create(filepath.Join(t.TempDir(), "new.raw"))
	must(t, err)
	must(t, lay.write(t.Context(), f, src))
	must(t, f.Close())
	return f.Name(), lay
}

// identities is what sfdisk says about a table, without the places and sizes.
func identities(t *testing.T, image string) string {
	dump := strings.ReplaceAll(tool(t, "sfdisk", "--dump", image), image, "")
	return regexp.MustCompile(`(start=|size=|-lba:) *\d+`).ReplaceAllString(dump, "")
}

func TestPublishersLayoutsGetRoomAndStillBoot(t *testing.T) {
	t.Parallel()
	bios := func(n int) part { return part{number: n, mib: 1, code: "ef02"} }
	esp := func(n int) part { return part{number: n, mib: 8, code: "ef00"} }
	boot := func(n int) part { return part{number: n, mib: 16, code: "8300", label: "BOOT", dir: t.TempDir()} }
	withBoot := smallDebian.with(contents{"etc/fstab": "LABEL=BOOT /boot ext4 defaults 0 2\n"})
	for name, parts := range map[string][]part{
		"Debian":                  {bios(14), esp(15), rootPart(t, 1, smallDebian)},
		"Ubuntu":                  {bios(14), esp(15), boot(16), rootPart(t, 1, withBoot)},
		"Ubuntu with /boot first": {boot(13), bios(14), esp(15), rootPart(t, 1, withBoot)},
		"Alma":                    {bios(1), esp(2), boot(3), rootPart(t, 4, withBoot)},
		"Rocky":                   {esp(1), boot(2), bios(4), rootPart(t, 5, withBoot)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			image := makeImage(t, parts...)
			plantGRUB(t, image)
			result, lay := rearranged(t, image, Options{})
			if identities(t, result) != identities(t, image) {
				t.Errorf("the table changed from\n%s\nto\n%s", identities(t, image), identities(t, result))
			}
			verdict := tool(t, "sgdisk", "--verify", result)
			if !strings.Contains(verdict, "No problems found") {
				t.Error(verdict)
			}
			d := openDisk(t, result)
			sys, err := inspect(d, Options{})
			must(t, err)
			for i, p := range sys.Parts {
				if p.FS != lay.parts[i].FS || p.FS.Kind != "" && p.Size < lay.parts[i].fsBytes+wire.MirrorRoom {
					t.Errorf("partition %d has %d bytes and %+v, which was %+v", p.Number, p.Size, p.FS, lay.parts[i].FS)
				}
			}
			got := loadGRUB(t, d)
			if got != "first second" {
				t.Errorf("a BIOS would load %q", got)
			}
		})
	}
}

// plantGRUB writes the sector numbers of a GRUB whose core is listed in two runs.
func plantGRUB(t *testing.T, image string) {
	sys, err := inspect(openDisk(t, image), Options{})
	must(t, err)
	f, err := os.OpenFile(image, os.O_WRONLY, 0)
	must(t, err)
	le := binary.LittleEndian
	for _, p := range sys.Parts {
		if p.Type != "BIOS boot" {
			continue
		}
		at := uint64(p.Start / 512)
		for off, b := range map[int64][]byte{
			0x5c:            le.AppendUint64(nil, at),
			p.Start + 0x1f4: le.AppendUint16(le.AppendUint64(nil, at+1), 1),
			p.Start + 0x1e8: le.AppendUint16(le.AppendUint64(nil, at+5), 1),
			p.Start + 512:   []byte("first"),
			p.Start + 5*512: []byte("second"),
		} {
			_, err = f.WriteAt(b, off)
			must(t, err)
		}
	}
	must(t, f.Close())
}

func loadGRUB(t *testing.T, d *Disk) string {
	sector := func(number []byte) []byte {
		b, err := examine.ReadAt(d, int64(binary.LittleEndian.Uint64(number))*512, 512)
		must(t, err)
		return b
	}
	core := sector(sector(make([]byte, 8))[0x5c:])
	return strings.ReplaceAll(string(sector(core[0x1f4:]))+" "+string(sector(core[0x1e8:])), "\x00", "")
}

func TestTheSizeOfTheRootInFrontOfVar(t *testing.T) {
	t.Parallel()
	sys, err := inspect(openDisk(t, makeImage(t, part{number: 2, mib: 1, code: "ef02"}, rootPart(t, 1, smallDebian))), Options{})
	must(t, err)
	lay, err := arrange(sys, Options{Var: true})
	must(t, err)
	if lay.root.Size/1e6 != 16000 || lay.last().Number != 3 || lay.last().Start != lay.root.End() {
		t.Errorf("the root is %+v, and /var %+v", lay.root.Partition, lay.last().Partition)
	}
	_, err = arrange(sys, Options{Var: true, RootBytes: 100 * mib})
	wantError(t, err, "at least 322MiB")
	_, err = arrange(sys, Options{Var: true, RootBytes: 64 * gib})
	wantError(t, err, "limit of 68.7 GB")
}
