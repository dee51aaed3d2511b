package inventory

import (
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/diskcmd"
	"github.com/lpmos/lpmos/agent/erase"
	"github.com/lpmos/lpmos/agent/wire"
)

// These stand in for the contents of a disk that cannot be read for now. They have no figure, since plans
// compare them.
const (
	sanitizing       = "a sanitize is running"
	sanitizedAtStart = "it was not ready when the machine started, as during a sanitize"
)

// Sanitizing reports whether a disk is erasing itself, as it goes on to do after a power cut.
func Sanitizing(d wire.Disk) bool {
	return d.Contents.Unreadable == sanitizing || d.Contents.Unreadable == sanitizedAtStart
}

// Port takes a disk's commands.
type Port interface {
	diskcmd.NVMe
	diskcmd.SCSI
}

// Drives asks disks how they can erase themselves, all at once. A disk that is late gets no further
// question until it has answered, and its last answer counts meanwhile. The zero value is ready.
type Drives struct {
	// Open opens a device by its path; diskcmd.Open if nil.
	Open func(path string) (Port, error)
	// Patience is how long a look at the machine waits for answers; a second if zero.
	Patience time.Duration

	mu      sync.Mutex
	asked   map[string]bool // by the kernel's name
	answers map[string]answer
}

// answer is what a disk or an NVMe controller has said.
type answer struct {
	answered bool

	offer         wire.EraseOffer
	sanitizing    bool
	statusAborted bool
	hidden        diskcmd.HiddenSectors
	sizeBytes     uint64 // of a disk that the kernel could not ask
	sector        int

	nvme erase.NVMeDevice
}

// errNoCommands means that a disk is sent no commands: it has none, or what stands between may fake them.
var errNoCommands = errors.New("the disk does not support hardware erase commands")

// Drive opens a disk of this machine, by the kernel's name for it, for commands.
func (ds *Drives) Drive(name string) (*erase.Drive, error) {
	return ds.drive(machineAt(""), name)
}

func (ds *Drives) open(m machine, name string) (Port, error) {
	if ds.Open != nil {
		return ds.Open(m.path("dev/" + name))
	}
	return diskcmd.Open(m.path("dev/" + name))
}

func closePort(p Port) {
	if closer, ok := p.(io.Closer); ok {
		_ = closer.Close()
	}
}

func (ds *Drives) drive(m machine, name string) (drive *erase.Drive, err error) {
	if !m.takesCommands(name) {
		return nil, errNoCommands
	}
	port, err := ds.open(m, name)
	if err != nil {
		return nil, err
	}
	dir := "sys/block/" + name + "/"
	switch {
	case m.transport(name) == "nvme":
		drive, err = erase.OpenNVMe(port, uint32(m.number(dir+"nsid")))
	case m.isATA(name):
		drive, err = erase.OpenATA(port)
	default:
		drive = erase.OpenSCSI(port)
	}
	if err != nil {
		closePort(port)
	}
	return drive, err
}

func (m machine) isATA(name string) bool { return m.text("sys/block/"+name+"/device/vendor") == "ATA" }

func (m machine) takesCommands(name string) bool {
	transport := m.transport(name)
	if transport == "nvme" {
		return m.number("sys/block/"+name+"/nsid") > 0
	}
	return strings.HasPrefix(name, "sd") && transport != "usb" && !m.remote(name) && m.raidDriver(name) == ""
}

// ask returns the answers of the disks and of all NVMe controllers, which may have no disk at all.
func (ds *Drives) ask(m machine, disks []string) map[string]answer {
	if ds == nil {
		return nil
	}
	controllers := m.list("sys/class/nvme")
	var asking sync.WaitGroup
	for _, name := range disks {
		ds.start(&asking, name, func() answer { return ds.askDisk(m, name) })
	}
	for _, name := range controllers {
		ds.start(&asking, name, func() answer { return ds.askController(m, name) })
	}
	answered := make(chan struct{})
	go func() {
		asking.Wait()
		close(answered)
	}()
	patience := ds.Patience
	if patience == 0 {
		patience = time.Second
	}
	select {
	case <-answered:
	case <-time.After(patience):
	}
	ds.mu.Lock()
	defer ds.mu.Unlock()
	answers := map[string]answer{}
	for _, name := range append(controllers, disks...) {
		answers[name] = ds.answers[name]
	}
	return answers
}

func (ds *Drives) start(asking *sync.WaitGroup, name string, question func() answer) {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	if ds.asked == nil {
		ds.asked, ds.answers = map[string]bool{}, map[string]answer{}
	}
	if ds.asked[name] {
		return
	}
	ds.asked[name] = true
	asking.Go(func() {
		a := question()
		ds.mu.Lock()
		defer ds.mu.Unlock()
		ds.asked[name], ds.answers[name] = false, a
	})
}

func (ds *Drives) askDisk(m machine, name string) answer {
	drive, err := ds.drive(m, name)
	if err != nil {
		return answer{}
	}
	defer func() { _ = drive.Close() }()
	a := answer{answered: true, offer: drive.Offer, sanitizing: drive.Sanitizing, statusAborted: drive.StatusAborted, hidden: drive.HiddenSectors()}
	// Also after the sanitize has ended or failed: the kernel does not ask again by itself.
	if m.sectors(name) == 0 && len(drive.Offer.Commands) > 0 {
		a.sizeBytes, a.sector = drive.Capacity()
	}
	return a
}

func (ds *Drives) askController(m machine, name string) answer {
	port, err := ds.open(m, name)
	if err != nil {
		return answer{}
	}
	defer closePort(port)
	device, err := erase.AskNVMeDevice(port)
	return answer{answered: err == nil, nvme: device}
}

// detached returns the namespaces that no controller of their device has attached.
func (m machine) detached(answers map[string]answer) []wire.DetachedNamespace {
	var all []erase.Namespace
	for _, name := range m.list("sys/class/nvme") {
		all = append(all, answers[name].nvme.Namespaces...)
	}
	var list []wire.DetachedNamespace
	for _, n := range all {
		attached := func(other erase.Namespace) bool {
			return other.Attached && other.Device == n.Device && other.Number == n.Number
		}
		if !slices.ContainsFunc(all, attached) && !slices.Contains(list, n.DetachedNamespace) {
			list = append(list, n.DetachedNamespace)
		}
	}
	return list
}

// erasing adds what the kernel knows to the disk's own answer.
func (m machine) erasing(name string, offer wire.EraseOffer) *wire.EraseOffer {
	offer.RAID, offer.Remote = m.raidDriver(name), m.remote(name)
	offer.Zoned = m.text("sys/block/"+name+"/queue/zoned") == "host-managed"
	saysNothing := len(offer.Commands) == 0 && offer.Device == "" && offer.RAID == ""
	if saysNothing && !offer.Remote && !offer.Locked && !offer.Frozen && !offer.Zoned {
		return nil
	}
	return &offer
}

// remote recognises volumes of a SAN, and the virtual media of BMCs.
func (m machine) remote(name string) bool {
	device := "sys/block/" + name + "/device/"
	switch m.transport(name) {
	case "fc", "iscsi":
		return true
	case "usb":
		return isVirtualMedium(m.text(device+"vendor"), m.text(device+"model"))
	}
	return false
}

// isVirtualMedium knows the names of iLO, Cisco and the BMCs that run Linux; the others call theirs "virtual".
// The vendor alone would not do: iLO also offers the machine's own SD card.
func isVirtualMedium(vendor, model string) bool {
	name := strings.ToLower(vendor + " " + model)
	isILOs := strings.HasPrefix(model, "LUN ") && strings.Contains(model, " Media ")
	return isILOs || strings.Contains(name, "virtual") || strings.Contains(name, "-mapped") || strings.Contains(name, "file-stor gadget")
}
