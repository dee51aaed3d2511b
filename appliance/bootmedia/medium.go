package bootmedia

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"path"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images/iso9660"
	"github.com/lpmos/lpmos/netboot/bootfile"
)

// MediumPath is where BMCs read media.
const MediumPath = "/medium/"

// Debian's signed GRUB reads /grub/grub.cfg from where it was started. On a CD that is the ISO. On a stick it is
// the FAT partition, whose file leads to the ISO on the whole stick.
const (
	stickScript = `regexp --set=root '^([^,]+)' "$root"
source "($root)/grub/grub.cfg"
`
	mediumScript = `echo "LPMOS: booting the agent from this ISO. Nothing is erased without approval."
if linux /grub/kernel.bin %s; then
  if initrd /grub/initrd.bin; then
    boot
  fi
fi
echo "LPMOS: cannot read the boot ISO; trying the next boot device"
sleep 5
exit 1
`
)

// Medium returns the ISO for the machine's ticket.
func (s *Service) Medium(m *fleet.Machine) (*io.SectionReader, error) {
	files, err := s.files(m.Ticket.Arch)
	if err != nil {
		return nil, err
	}
	volume, err := s.loaderVolume(m.Ticket.Arch, files)
	if err != nil {
		return nil, fmt.Errorf("cannot create the boot ISO for machine %s: %w", m.Name, err)
	}
	quoted := "'" + strings.Join(strings.Fields(s.Args(m)), "' '") + "'"
	member := func(name string, r *io.SectionReader) iso9660.Member {
		return iso9660.Member{Name: name, Piece: iso9660.Piece{ReaderAt: r, Size: r.Size()}}
	}
	image, size, err := iso9660.Bootable("LPMOS", iso9660.Piece{ReaderAt: bytes.NewReader(volume), Size: int64(len(volume))}, "GRUB",
		iso9660.Member{Name: "GRUB.CFG", Piece: iso9660.Text(fmt.Sprintf(mediumScript, quoted))},
		member("INITRD.BIN", files.Initrd), member("KERNEL.BIN", files.Kernel))
	return io.NewSectionReader(image, 0, size), err
}

// loaderVolume is the same for all media of an architecture.
func (s *Service) loaderVolume(arch string, files bootfile.Agent) ([]byte, error) {
	if made, found := s.volumes.Load(arch); found {
		return made.([]byte), nil
	}
	shim, shimErr := io.ReadAll(files.Shim)
	grub, grubErr := io.ReadAll(files.GRUB)
	cpu := map[string]string{"amd64": "X64", "arm64": "AA64"}[arch]
	const step = 3 << 18 // its multiples miss the sizes between FAT12 and FAT16
	volume, err := disk.MakeFAT(((len(shim)+len(grub))/step+2)*step, 512, 0, "LPMOS_EFI", 1, []disk.File{
		{Folder: "EFI/BOOT", Name: "BOOT" + cpu + ".EFI", Data: shim},
		{Folder: "EFI/BOOT", Name: "GRUB" + cpu + ".EFI", Data: grub},
		{Folder: "GRUB", Name: "GRUB.CFG", Data: []byte(stickScript)},
	})
	if err := errors.Join(shimErr, grubErr, err); err != nil {
		return nil, err
	}
	s.volumes.Store(arch, volume)
	return volume, nil
}

// VirtualMedium returns the URL from which a BMC can read the machine's boot ISO. A new leader reuses the same ticket.
func (s *Service) VirtualMedium(ctx context.Context, machineID string, at netip.Addr) (url string, err error) {
	var m *fleet.Machine
	var wanted fleet.IssueTicket
	s.Cluster.View(func(st *fleet.State) {
		m = st.Machine(machineID)
		wanted, err = s.Draft(st, m, wire.DoorVirtualMedia)
	})
	nodes, noNodes := s.nodesFor(at)
	if err := cmp.Or(err, noNodes); err != nil {
		return "", err
	}
	willDo := m.HasVirtualMedium() && !fleet.IsFuture(m.Ticket.At, time.Now()) &&
		m.Ticket.Uplink.Args() == wanted.Uplink.Args() && m.CheckTicket(m.Ticket.ID, time.Now().Add(time.Hour)) == nil
	isBooting := m.HasVirtualMedium() && m.Power.AwaitsNetboot() // the machine may have read the ticket's code already
	if !willDo && !isBooting {
		m, err = s.Issue(ctx, wanted)
	}
	if err != nil {
		return "", err
	}
	// BMCs do not trust the cluster's CA, so use HTTP. Supermicro's X12 requires the extension and no query string.
	return wire.PlainURL(nodes[0]) + MediumPath + bmc.MediumPrefix + s.code(m.ID, m.Ticket.ID) + ".iso", nil
}

// ServeMedium answers a BMC. That goes on after the code is used, since the kernel looks at the drive once more.
func (s *Service) ServeMedium(w http.ResponseWriter, r *http.Request) {
	code := strings.TrimSuffix(strings.TrimPrefix(path.Base(r.URL.Path), bmc.MediumPrefix), ".iso")
	machineID, ticketID, genuine := s.ReadCode(code)
	var m *fleet.Machine
	s.Cluster.View(func(st *fleet.State) { m = st.Machine(machineID) })
	if !genuine || m == nil || !m.HasVirtualMedium() || m.Ticket.ID != ticketID || time.Now().After(m.Ticket.Expires) {
		http.NotFound(w, r)
		return
	}
	medium, err := s.Medium(m)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	files, _ := s.Files(m.Ticket.Arch)
	w.Header().Set("ETag", fmt.Sprintf(`"%x"`, sha256.Sum256([]byte(files.Version+s.Args(m)))))
	w.Header().Set("Content-Type", "application/octet-stream")
	http.ServeContent(w, r, "", m.Ticket.At, medium)
}
