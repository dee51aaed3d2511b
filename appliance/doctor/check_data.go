package doctor

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/host/confine"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/images"
)

const (
	noSpace   = 256 << 20 // with less free, the log soon runs out of space
	fewSpace  = 4 << 30   // with less free, no image fits
	noInodes  = 1000
	slowSync  = 20 * time.Millisecond
	syncTries = 20
)

func (h *Host) dataDir(context.Context) Finding {
	dir := h.Config.DataDir
	info, err := os.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return ok("%s does not exist yet; lpmos up creates it", dir)
	case errors.Is(err, syscall.ENOTDIR), err == nil && !info.IsDir():
		return fail("set data_dir to another directory", "%s is not a directory", dir)
	case err != nil:
		return fail("ls -ld "+dir, "%v", err)
	}
	if u, findErr := confine.Find(h.Config.User); findErr == nil && !u.Root() {
		err = h.CheckDir(dir)
	}
	if err == nil {
		err = consensus.CheckDir(filepath.Join(dir, "raft"))
	}
	if err != nil && !errors.Is(err, fs.ErrPermission) {
		return fail("set data_dir to another directory or, if this is the right one, use the lpmos version that created it", "%v", err)
	}
	return ok("%s", dir)
}

// dataOwner checks who can write to the directory: it holds the node's keys, and passes to the node's
// user when it drops root.
func (h *Host) dataOwner(context.Context) Finding {
	dir := h.Config.DataDir
	info, err := os.Stat(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return skip("the data directory does not exist yet")
	}
	if err != nil {
		return fail("", "%v", err)
	}
	owner := int(info.Sys().(*syscall.Stat_t).Uid)
	if info.Mode().Perm()&0o022 != 0 {
		return fail("sudo chmod 700 "+dir, "other users can write to %s (mode %04o)", dir, info.Mode().Perm())
	}
	u, err := confine.Find(h.Config.User)
	if err != nil {
		return fail("set user to an existing account", "%v", err)
	}
	if me := confine.Current(); !me.Root() {
		if owner != me.UID {
			return skip("%s is owned by user %d, but this process runs as user %d: run sudo lpmos doctor", dir, owner, me.UID)
		}
		return ok("owned by the current user, mode %04o", info.Mode().Perm())
	}
	if owner != u.UID && owner != 0 {
		return warn(fmt.Sprintf("sudo chown -R %d:%d %s", u.UID, u.GID, dir), "owned by user %d, but a node started by root runs as %s", owner, u)
	}
	return ok("owned by user %d, mode %04o", owner, info.Mode().Perm())
}

// existing returns the data directory, or its nearest existing ancestor.
func (h *Host) existing() string {
	dir, err := filepath.Abs(h.Config.DataDir)
	if err != nil {
		return h.Config.DataDir
	}
	for {
		if info, err := os.Stat(dir); err == nil && info.IsDir() || dir == filepath.Dir(dir) {
			return dir
		}
		dir = filepath.Dir(dir)
	}
}

func (h *Host) dataSpace(context.Context) Finding {
	dir := h.existing()
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return skip("cannot determine free disk space: %v", err)
	}
	free, total := s.Bavail*uint64(s.Bsize), s.Blocks*uint64(s.Bsize)
	switch {
	case free < noSpace:
		return fail("df -h "+dir+"; to free space, see lpmos image list and lpmos image delete",
			"the filesystem containing %s is full (%s of %s free); the node needs disk space to save any change", dir, bytesText(free), bytesText(total))
	case s.Files > 0 && s.Ffree < noInodes:
		return fail("df -i "+dir, "the filesystem containing %s has only %d free inodes", dir, s.Ffree)
	case s.Flags&unix.ST_RDONLY != 0:
		return fail("sudo mount -o remount,rw "+mountOf(dir), "the filesystem containing %s is read-only", dir)
	case free < fewSpace:
		return warn("df -h "+dir, "only %s of %s free in %s, barely enough for an image", bytesText(free), bytesText(total), dir)
	}
	return ok("%s of %s free in %s", bytesText(free), bytesText(total), dir)
}

// mountOf returns the mount point of a directory's file system.
func mountOf(dir string) string {
	here, err := os.Stat(dir)
	for err == nil && dir != "/" {
		above, aboveErr := os.Stat(filepath.Dir(dir))
		if aboveErr != nil || above.Sys().(*syscall.Stat_t).Dev != here.Sys().(*syscall.Stat_t).Dev {
			break
		}
		dir = filepath.Dir(dir)
	}
	return dir
}

// dataSync measures fsync latency on an unnamed file, so that nothing is ever left behind.
func (h *Host) dataSync(ctx context.Context) Finding {
	if h.node != nil && h.node.view != nil {
		for _, s := range h.node.view.Services {
			if s.Service == service.Leases && s.State == service.Down { // a write to a hung disk cannot be interrupted
				return skip("the node cannot write to this disk; see the alarms check")
			}
		}
	}
	dir := h.existing()
	f, err := nameless(dir)
	if errors.Is(err, fs.ErrPermission) {
		return skip("no permission to create a test file in %s: %v", dir, err)
	}
	if err != nil {
		return fail("df -h "+dir, "cannot create a file in %s: %v", dir, err)
	}
	defer f.Close()
	times := make([]time.Duration, 0, syncTries)
	block := make([]byte, 4096)
	for range syncTries {
		if ctx.Err() != nil {
			return skip("interrupted")
		}
		began := time.Now()
		if _, err := f.Write(block); err != nil {
			return fail("df -h "+dir, "cannot write to %s: %v", dir, err)
		}
		if err := f.Sync(); err != nil {
			return fail("sudo dmesg | tail", "fsync failed in %s: %v", dir, err)
		}
		times = append(times, time.Since(began))
	}
	slices.Sort(times)
	median, worst := times[len(times)/2], times[len(times)-1]
	text := fmt.Sprintf("fsync in %s takes %s (slowest of %d: %s)", dir, shortTime(median), syncTries, shortTime(worst))
	if median > slowSync {
		return warn("move data_dir to an SSD", "%s, which slows down every change in the cluster", text)
	}
	return ok("%s", text)
}

// nameless creates an unnamed file that disappears when it is closed.
func nameless(dir string) (*os.File, error) {
	fd, err := unix.Open(dir, unix.O_TMPFILE|unix.O_WRONLY|unix.O_CLOEXEC, 0o600)
	if errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.EISDIR) || errors.Is(err, unix.ENOENT) { // no O_TMPFILE on this file system
		f, err := os.CreateTemp(dir, ".lpmos-doctor-")
		if err != nil {
			return nil, err
		}
		return f, os.Remove(f.Name())
	}
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), dir), nil
}

func shortTime(d time.Duration) string {
	if d < time.Millisecond {
		return d.Round(time.Microsecond).String()
	}
	return d.Round(100 * time.Microsecond).String()
}

// imageStore reads every manifest as the node would, and changes none. Only a running node knows of
// damaged chunks.
func (h *Host) imageStore(context.Context) Finding {
	if h.node != nil && h.node.view != nil {
		for _, s := range h.node.view.Services {
			if s.Service == service.Images && s.State != service.OK {
				return warn(s.Fix, "%s", s.Problem)
			}
		}
	}
	dir := filepath.Join(h.Config.DataDir, "images", "manifests")
	entries, err := os.ReadDir(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return skip("no images yet")
	case errors.Is(err, fs.ErrPermission):
		return skip("no permission to read the images; run sudo lpmos doctor")
	case err != nil:
		return fail("ls -l "+dir, "%v", err)
	}
	n := 0
	var bad []string
	for _, e := range entries {
		digest, is := strings.CutSuffix(e.Name(), ".json")
		if !is || !wire.IsDigest(digest) {
			continue
		}
		data, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err == nil {
			_, err = images.ParseManifest(data)
		}
		if err != nil {
			bad = append(bad, digest[:12])
			continue
		}
		n++
	}
	if len(bad) > 0 {
		return fail("import the images again with lpmos image import", "%d of %d images cannot be read: %s", len(bad), n+len(bad), strings.Join(bad, ", "))
	}
	return ok("all image manifests are readable (%d checked)", n)
}

// certificates checks those with which the nodes authenticate each other.
func (h *Host) certificates(context.Context) Finding {
	id, err := trust.Load(h.Config.DataDir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return skip("this node is not in a cluster yet; lpmos up creates one")
	case errors.Is(err, fs.ErrPermission):
		return skip("no permission to read the certificates; run sudo lpmos doctor")
	case err != nil:
		return fail("restore "+filepath.Join(h.Config.DataDir, "trust")+" from a copy, or rejoin the cluster with an empty data directory", "%v", err)
	}
	now := h.Now()
	if now.Before(trust.Earliest) {
		return skip("cannot validate certificates while the system clock is wrong")
	}
	if problem, fix := id.CAProblem(h.Config.DataDir, now); problem != "" {
		return fail(fix, "%s", problem)
	}
	if left := id.CA.NotAfter.Sub(now); left < 180*24*time.Hour {
		return warn("plan a move to a new cluster with lpmos backup and lpmos restore --new-secret", "the cluster CA expires on %s", day(id.CA.NotAfter))
	}
	ends := id.Certificate().Leaf.NotAfter
	switch begins := id.Certificate().Leaf.NotBefore; {
	case now.Before(begins):
		return warn("sudo lpmos up", "the node certificate is not valid until %s because it was issued while the clock was ahead; it will be renewed when the node starts", day(begins))
	case now.After(ends):
		return warn("sudo lpmos up", "the node certificate expired on %s; it will be renewed when the node starts", day(ends))
	case ends.Sub(now) < 14*24*time.Hour:
		return warn("sudo lpmos up, or sudo lpmos node renew if the node is already running", "the node certificate expires on %s and is overdue for automatic renewal", day(ends))
	}
	return ok("the node certificate is valid until %s, and the cluster CA until %s", day(ends), day(id.CA.NotAfter))
}

// tlsCertificate checks the dashboard's configured certificate.
func (h *Host) tlsCertificate(context.Context) Finding {
	if h.Config.TLSCert == "" {
		return skip("tls_cert is not set; the dashboard uses a certificate from the cluster CA")
	}
	pair, err := tls.LoadX509KeyPair(h.Config.TLSCert, h.Config.TLSKey)
	if err != nil {
		return fail("openssl x509 -noout -text -in "+h.Config.TLSCert, "%v", err)
	}
	leaf, err := x509.ParseCertificate(pair.Certificate[0])
	if err != nil {
		return fail("openssl x509 -noout -text -in "+h.Config.TLSCert, "%s: %v", h.Config.TLSCert, err)
	}
	now := h.Now()
	switch {
	case now.After(leaf.NotAfter):
		return fail("renew the certificate; the node reloads it automatically", "%s expired on %s; browsers will reject it", h.Config.TLSCert, day(leaf.NotAfter))
	case now.Before(leaf.NotBefore):
		return fail("date", "%s is not valid before %s", h.Config.TLSCert, day(leaf.NotBefore))
	case leaf.NotAfter.Sub(now) < 14*24*time.Hour:
		return warn("renew the certificate; the node reloads it automatically", "%s expires on %s", h.Config.TLSCert, day(leaf.NotAfter))
	}
	if f := keyPairAccess(h.Config); f.Verdict == Fail {
		return f
	}
	return ok("%s is valid until %s", h.Config.TLSCert, day(leaf.NotAfter))
}

func day(t time.Time) string { return t.UTC().Format("2006-01-02") }

func bytesText(n uint64) string {
	const unit = 1 << 10
	if n < unit {
		return fmt.Sprintf("%d B", n)
	}
	v, i := float64(n)/unit, 0
	for v >= unit && i < 4 {
		v /= unit
		i++
	}
	return fmt.Sprintf("%.1f %ciB", v, "KMGTP"[i])
}
