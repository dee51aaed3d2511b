//go:build system

package journey

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/images"
)

// For Debian's full kernel and for its cloud kernel, 200 devices get the drivers that modprobe names, and the
// verdict that follows.
//
//tier:no-qemu
func TestVerdictOnDriversIsThatOfModprobe(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"trixie", "cloud"} {
		image, root := builtImage(t, name), t.TempDir()
		store, err := images.OpenStore(t.TempDir(), images.StoreOptions{})
		must(err)
		_, digest, err := store.Import(t.Context(), open(t, image), images.ImportOptions{})
		must(err)
		facts, _, err := store.Facts(digest)
		must(err)
		must(shell(`mkdir "$2/lib"; debugfs -R "rdump /usr/lib/modules $2/lib" "$1?offset=$((128 << 20))"`, image, root))
		aliases, err := os.ReadFile(root + "/lib/modules/" + facts.Kernel + "/modules.alias")
		must(err)

		driven := 0
		for _, dev := range randomDevices(string(aliases), 200) {
			id := strings.ToUpper
			alias := fmt.Sprintf("pci:v0000%sd0000%ssv0000%ssd0000%sbc%ssc%si%s", id(dev.Vendor), id(dev.Device), id(dev.Subsystem[:4]), id(dev.Subsystem[5:]),
				id(dev.Class[:2]), id(dev.Class[2:4]), id(dev.Class[4:]))
			out, _ := exec.Command("modprobe", "-C", "/dev/null", "-d", root, "-S", facts.Kernel, "-R", alias).Output() // it fails if there is none
			want := slices.Compact(slices.Sorted(strings.FieldsSeq(string(out))))
			var got []string
			for _, d := range facts.Drivers {
				takes, _ := d.Takes(dev)
				if takes {
					got = append(got, d.Name)
				}
			}
			inv := &wire.Inventory{PCI: []wire.PCIDevice{dev}, NICs: []wire.NIC{{Name: "eth0", MAC: "52:54:00:00:00:01", Bus: dev.Address, Link: true}}}
			verdict := *planner.Fits(&planning.Machine{Inventory: inv}, &planning.Image{Name: name, Facts: &facts})
			if !slices.Equal(got, want) || finding.Includes(verdict, "no_driver") != (len(want) == 0) {
				t.Errorf("%s, %s: modprobe names %q, and LPMOS %q: %s", name, alias, want, got, finding.Text(verdict))
			}
			driven += min(len(want), 1)
		}
		t.Logf("%s has a driver for %d of them; its %d drivers take %d bytes", name, driven, len(facts.Drivers), len(asJSON(t, facts.Drivers)))
		if driven < 40 || driven > 180 {
			t.Error("that proves too little")
		}
	}
}

// randomDevices are made from aliases, with one part in five replaced. Ids that are wholly random have no driver.
func randomDevices(aliases string, n int) (devices []wire.PCIDevice) {
	r := rand.New(rand.NewPCG(1, 2))
	known := regexp.MustCompile(strings.ReplaceAll(` pci:v#d#sv#sd#bc#sc#i#`, "#", `(\*|[0-9A-F]+)`)).FindAllStringSubmatch(aliases, -1)
	for range n {
		parts := slices.Clone(known[r.IntN(len(known))][1:])
		for i, digits := range []int{4, 4, 4, 4, 2, 2, 2} {
			if parts[i] == "*" || r.IntN(5) == 0 {
				parts[i] = fmt.Sprintf("%08x", r.Uint32())
			}
			parts[i] = strings.ToLower(parts[i][len(parts[i])-digits:])
		}
		devices = append(devices, wire.PCIDevice{Address: "0000:01:00.0", Vendor: parts[0], Device: parts[1], Subsystem: parts[2] + ":" + parts[3], Class: strings.Join(parts[4:], "")})
	}
	return devices
}
