//go:build system

package journey

import (
	"bytes"
	"encoding/binary"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/images/bootimage"
)

const ownerKey = "/usr/share/ovmf/PkKek-1-snakeoil."

func TestAnUnknownSecureBootServerKeepsItsOSAndSBATLevelUntilItIsAdded(t *testing.T) {
	t.Parallel()
	image := signedTiny(t)
	r := emptyRack(t, lab.Options{Firmware: []string{"uefi"}, SecureBoot: true})
	m := r.state().Machines[0]
	r.do(shell(`cp --sparse=always "$1" "$2"; truncate -s 1G "$2"`, image, m.Disks[0].Path))
	const oldLevel = "sbat,1,2022111500\nshim,2\ngrub,3\n"
	flash := uefiFlash{t, filepath.Join(m.Dir, "uefi-vars.fd")}
	flash.trustOwnerKey()
	flash.setSBATLevel(oldLevel)
	bootOwnOS := func() {
		from := r.lines(m.Name)
		r.powerOn(m.Name)
		r.waitSerial(m.Name, ` login:`, from)
		r.do(r.c.PowerOff(r.ctx, m.Name))
	}
	bootOwnOS() // the firmware creates its boot entries
	flash.putPXEFirst()

	for boot := 1; boot <= 3; boot++ {
		from := r.lines(m.Name)
		bootOwnOS()
		r.waitSerial(m.Name, `Start PXE over IPv4`, from)
		if got := string(flash.get("SbatLevel")); got != oldLevel {
			t.Fatalf("after reboot %d: got SBAT level %q, want %q", boot, got, oldLevel)
		}
	}
	add := "machine add NAME --mac " + m.MAC + " --bootloader shim"
	r.await("lpmos status offers to add the server", func() bool { return strings.Contains(r.run(r.lpmos("status")), add) })

	r.importImage("signed", image)
	r.run(r.lpmos(strings.Fields(strings.Replace(add, "NAME", "added", 1))...))
	from := r.lines(m.Name)
	r.powerOn(m.Name)
	r.run(r.lpmos("install", "added", "--image", "signed", "--erase-data", "--wait-for-machines", "15m", "--confirm", "1", "--wait"))
	r.waitSerial(m.Name, `added login:`, from)
	r.do(r.c.PowerOff(r.ctx, m.Name))
	if got := string(flash.get("SbatLevel")); !strings.Contains(got, bootimage.SBATLevel) {
		t.Errorf("after the install: got SBAT level %q, want %s", got, bootimage.SBATLevel)
	}
}

// signedTiny is the tiny image as one EFI program that its owner has signed. It boots without shim, because every shim
// that Debian serves would raise the SBAT level itself.
func signedTiny(t *testing.T) string {
	t.Helper()
	testkit.Need(t, "sfdisk", "debugfs", "objcopy", "openssl", "sbsign", "mformat", ownerKey+"key")
	dir := t.TempDir()
	stub := filepath.Join(repository(t), "images", "bootimage", "assets", "linuxx64.efi.stub")
	err := shell(`set -e
		cd "$1"
		set -- "$@" $(sfdisk -d "$2" | tail -1 | sed -E 's/.*start= *([0-9]+), size= *([0-9]+).*/\1 \2/')
		dd if="$2" of=root skip="$5" count="$6" status=none
		for file in vmlinuz initrd grub/grub.cfg; do debugfs -R "dump /boot/$file $(basename $file)" root; done
		grep -o 'root=UUID.*' grub.cfg | tr -d '\n' >cmdline
		objcopy --add-section .cmdline=cmdline --change-section-vma .cmdline=0x30000 \
			--add-section .linux=vmlinuz --change-section-vma .linux=0x40000 \
			--add-section .initrd=initrd --change-section-vma .initrd=0x1000000 "$3" unsigned.efi
		mkdir -p EFI/BOOT
		openssl rsa -passin pass:snakeoil -in "$4key" -out key
		sbsign --key key --cert "$4pem" --output EFI/BOOT/BOOTX64.EFI unsigned.efi
		truncate -s $(((73728 + $6 + 8192) * 512)) signed.raw
		printf 'label: gpt\nstart=8192, size=65536, type=uefi\nstart=73728, size=%d\n' "$6" | sfdisk -q signed.raw
		mformat -i signed.raw@@4M -T 65536 -h 64 -s 32 ::
		mcopy -s -i signed.raw@@4M EFI ::
		dd if=root of=signed.raw bs=1M seek=36 conv=notrunc status=none`, dir, tinyImage(t), stub, ownerKey)
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "signed.raw")
}

// uefiFlash is the variable store of an OVMF that is off (EDK2, MdeModulePkg/Include/Guid/VariableFormat.h).
type uefiFlash struct {
	t    *testing.T
	path string
}

// Offsets in the store, and in the header of a variable.
const (
	firstVariable                                  = 100
	stateAt, attributesAt, nameSizeAt, valueSizeAt = 2, 4, 36, 40
	vendorAt, variableHeader                       = 44, 60
	variableAdded, variableDeleted                 = 0x3f, 0x3c
)

// find returns the store with slices of it: a variable's header and value, which may be nil, and the free space.
func (f uefiFlash) find(name string) (store, header, value, free []byte) {
	store, err := os.ReadFile(f.path)
	if err != nil {
		f.t.Fatal(err)
	}
	for free = store[firstVariable:]; bytes.HasPrefix(free, []byte{0xaa, 0x55}); {
		nameEnd := variableHeader + int(binary.LittleEndian.Uint32(free[nameSizeAt:]))
		end := nameEnd + int(binary.LittleEndian.Uint32(free[valueSizeAt:]))
		if free[stateAt] == variableAdded && bytes.Equal(free[variableHeader:nameEnd], ucs2(name+"\x00")) {
			header, value = free[:variableHeader], free[nameEnd:end]
		}
		free = free[(end+3)&^3:]
	}
	return store, header, value, free
}

func (f uefiFlash) get(name string) []byte {
	_, _, value, _ := f.find(name)
	return value
}

// set replaces a variable. header is needed only for a new one.
func (f uefiFlash) set(name string, header, value []byte) {
	store, old, _, free := f.find(name)
	if old != nil {
		header = slices.Clone(old)
		old[stateAt] = variableDeleted
	}
	binary.LittleEndian.PutUint32(header[nameSizeAt:], uint32(2*len(name)+2))
	binary.LittleEndian.PutUint32(header[valueSizeAt:], uint32(len(value)))
	copy(free, slices.Concat(header, ucs2(name+"\x00"), value))
	if err := os.WriteFile(f.path, store, 0o644); err != nil {
		f.t.Fatal(err)
	}
}

// trustOwnerKey adds a signature list to db, beside Microsoft's keys (UEFI 2.10, section 32.4.1).
func (f uefiFlash) trustOwnerKey() {
	text, err := os.ReadFile(ownerKey + "pem")
	if err != nil {
		f.t.Fatal(err)
	}
	certificate, _ := pem.Decode(text)
	entry := slices.Concat(make([]byte, 16), certificate.Bytes)
	list := []byte("\xa1\x59\xc0\xa5\xe4\x94\xa7\x4a\x87\xb5\xab\x15\x5c\x2b\xf0\x72") // EFI_CERT_X509_GUID
	for _, size := range []int{28 + len(entry), 0, len(entry)} {
		list = binary.LittleEndian.AppendUint32(list, uint32(size))
	}
	f.set("db", nil, slices.Concat(f.get("db"), list, entry))
}

func (f uefiFlash) setSBATLevel(level string) {
	header := make([]byte, variableHeader)
	copy(header, []byte{0xaa, 0x55, variableAdded})
	header[attributesAt] = 3                                                                    // non-volatile, and only for boot services
	copy(header[vendorAt:], "\x50\xab\x5d\x60\x46\xe0\x00\x43\xab\xb6\x3d\xd8\x10\xdd\x8b\x23") // SHIM_LOCK_GUID
	f.set("SbatLevel", header, []byte(level))
}

func (f uefiFlash) putPXEFirst() {
	order := f.get("BootOrder")
	for at := 0; at < len(order); at += 2 {
		entry := f.get(fmt.Sprintf("Boot%04X", binary.LittleEndian.Uint16(order[at:])))
		if bytes.Contains(entry, ucs2("PXEv4")) {
			f.set("BootOrder", nil, slices.Concat(order[at:at+2], order[:at], order[at+2:]))
			return
		}
	}
	f.t.Fatal("the firmware has no PXE boot entry")
}
