package api

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"time"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
	"github.com/lpmos/lpmos/ui/certificate"
)

// Cluster is what the API and the dashboard's socket need of the consensus node.
type Cluster interface {
	// Propose returns when the command is committed, or with the *fleet.Error of
	// the rule that refused it.
	Propose(ctx context.Context, body fleet.Body) (any, error)
	// View runs f under a read lock; the values it finds may be kept. f calls
	// nothing else of the cluster.
	View(f func(s *fleet.State))
	// Watch follows the events after an index, or fails when they are not kept any more.
	Watch(since uint64) (Watcher, error)
	// SnapshotAndWatch runs f on the state and watches from that very index on.
	SnapshotAndWatch(f func(s *fleet.State)) Watcher
	// Latest is the newest progress of a task, which may be ahead of the log.
	Latest(taskID string) (wire.Progress, bool)
	// ID of this node.
	ID() string
}

// Watcher gives the events of the fleet in order.
type Watcher interface {
	// Next waits for events. Any error but the context's ends the watcher.
	Next(ctx context.Context) ([]fleet.Event, error)
	// Pending is Next without the wait.
	Pending() ([]fleet.Event, error)
	Close()
}

// Images is the node's store of OS images. A *Problem or *fleet.Error is passed on unchanged; any
// other import error is blamed on the image (400).
type Images interface {
	// Import reads a disk image, packed or not, to its end. On an error nothing
	// is kept.
	Import(ctx context.Context, r io.Reader, opts ImportOptions) (ImportedImage, error)
	// ImportFile keeps a file as it is, whatever it holds.
	ImportFile(ctx context.Context, r io.Reader, opts ImportOptions) (digest string, size uint64, err error)
	// SignedBy returns the signers of a stored EFI program. It is empty if the file is unsigned, missing,
	// not an EFI program or, when arch (GOARCH) is given, for another architecture.
	SignedBy(ctx context.Context, digest string, size uint64, arch string) []string
	// ArchOf returns the architecture (GOARCH) of a stored kernel or EFI program, or "" if it cannot be told.
	ArchOf(ctx context.Context, file fleet.ProfileFile) string
	// Fetch imports what a URL gives.
	Fetch(ctx context.Context, url string, opts ImportOptions) (ImportedImage, error)
	// Delete forgets a manifest and the chunks no other uses.
	Delete(digest string) error
}

// ImportOptions are the conditions of an import.
type ImportOptions struct {
	// SHA256 of the file as sent or of the disk inside; empty to take any.
	SHA256 string
	// SHA512 is the same by another algorithm.
	SHA512 string
	// Sums, for Fetch, is the address of a list that has the digest of the file, or
	// BesideImage.
	Sums string
	// FileBytes is the expected size, or 0 if unknown.
	FileBytes uint64
	// MaxBytes limits ImportFile; 0 means the limit for images.
	MaxBytes uint64
	// Progress, if set, is called as data arrives; total is 0 if unknown.
	Progress func(read, total uint64)
	// OnRetry, if set, has a download's first request repeated after a failure that may pass, and is told why.
	OnRetry func(notice string)
}

// ImportedImage is what an import made.
type ImportedImage struct {
	Digest      string
	SizeBytes   uint64 // of the disk
	StoredBytes uint64 // of its chunks, compressed
	SectorBytes int
	Arch        string // GOARCH that it is for; empty when it does not say
	Facts       *wire.ImageFacts
}

// Sightings is the log of boot events, from netboot.
type Sightings interface {
	// Of returns what is remembered of one hardware address, oldest first.
	Of(mac string) []types.Sighting
	// Recent returns up to n events of all machines, newest first.
	Recent(n int) []types.Sighting
	// Subscribe calls f with every new one until cancel is called; f must not block.
	Subscribe(f func(types.Sighting)) (cancel func())
	// Counters since the start, by name.
	Counters() map[string]uint64
	// Transfers counts the current HTTP transfers of boot files.
	Transfers() types.Transfers
	// Interfaces the node boots machines on.
	Interfaces() []types.Interface
	// Stall returns why the machine with this MAC is stalled, or nil.
	Stall(mac string) *types.Stall
	// SeenClient returns up to n recently seen machines, newest first, and all stalled ones.
	SeenClients(n int) []types.SeenClient
	// Dropped explains the recent requests that got no response, problems first.
	Dropped() []types.DroppedRequests
}

// Leases are the addresses that this node leases to unknown clients.
type Leases interface {
	// Leases returns all of them, including expired ones.
	Leases() []types.Lease
	// Release ends a lease or a hold and returns it; false if there is none.
	Release(addr netip.Addr) (types.Lease, bool, error)
	// Objection says why a machine cannot have an address, as a phrase that follows the address; empty if
	// it can. The cards in leaving give the address up, so their lease does not count.
	Objection(addr netip.Addr, macs, ids, leaving []string) string
}

// Contact tells when agents last spoke, from the agents' server.
type Contact interface {
	// LastContact is when the machine's agent last said anything; zero when it
	// has not since this node started.
	LastContact(machineID string) time.Time
}

// Config configures a Server. ImageData, Catalog, Membership, Leases, Networks, BMCs, Discoverer, BIOS, Firmware, Recorder, Doors, Emergency, OnImport, Logger and Examine are optional.
type Config struct {
	// Services returns the state of the node's services. It may be nil.
	Services func() []service.Report
	// Backups adds the backups that the audit log has dropped, and keeps the result of the scheduled backup. It may be nil.
	Backups *BackupHistory
	// Unregistered may be nil.
	Unregistered UnregisteredImages
	// ImageIntact returns nil if a server may be shut down for an image. It may be nil.
	ImageIntact func(ctx context.Context, digest string) error
	// ImageLacksLogin reports whether an image is known to have no password or authorized key. It may be nil.
	ImageLacksLogin func(digest string) bool
	// ProbeOS is presence.Witness.ProbeOS. It may be nil.
	ProbeOS func(context.Context, *fleet.Machine) (answers, isProbed bool)

	Cluster     Cluster
	Images      Images
	ImageData   http.Handler // serves /manifest/DIGEST and /chunk/DIGEST
	Catalog     Catalog
	Sightings   Sightings
	Contact     Contact
	Membership  Membership
	Leases      Leases
	Networks    Networks
	BMCs        BMCs
	Discoverer  Discoverer
	BIOS        BIOSService
	Firmware    FirmwareService
	RAIDPlanner RAIDPlanner
	Recorder    Recorder
	Doors       Doors
	Emergency   Emergency

	// ReadStorage, if set, updates Machine.RAID from the BMC. Its errors can be shown to any user.
	ReadStorage func(context.Context, *fleet.Machine) error

	// Signer returns the key that signs the certificates of erases.
	Signer func() (certificate.Signer, error)

	// Sealer encrypts what a sign-in through an identity provider has to keep, and opens recovery keys.
	Sealer auth.Sealer

	Name    string // of this node
	Region  string // of this node; the region of a task that names none
	Version string

	Now      func() time.Time
	NewID    func() string // a task's id: sortable by time, unique
	NewToken func() string // a secret of 128 bits in hex

	// Holdings, if set, tells which node has how much of each image.
	Holdings func() roster.Status

	// OnImport receives the progress of image imports.
	OnImport func(types.ImportProgress)
	Logger   *slog.Logger

	// Webhooks is nil on a node that sends none.
	Webhooks Webhooks

	// CheckDHCP, if set, says what is wrong with a machine's DHCP options.
	CheckDHCP func(options map[string]string) error

	// EncryptBackup, if set, returns a writer that encrypts to w. It refuses a weak passphrase.
	EncryptBackup func(w io.Writer, passphrase string) (io.WriteCloser, error)

	// Defer, if set, stores a command and proposes it once this node has quorum.
	Defer func(fleet.Body) error

	// SupportBundle, if set, returns this node's file for a bug report.
	SupportBundle func(context.Context) ([]byte, error)

	// Examine checks that this node's host can boot machines.
	Examine func(context.Context) types.DoctorReport
}
