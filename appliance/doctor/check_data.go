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
		return fail("choose another one with data_dir", "%s is not a directory", dir)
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
		return fail("choose another one with data_dir; or, if it is this node's, use the lpmos version that created it", "%v", err)
	}
	return ok("%s", dir)
}

// dataOwner checks who can write to the directory: it holds the node's keys, and passes to the node's
// user when it drops root.
func (h *Host) dataOwner(context.Context) Finding {
	dir := h.Config.DataDir
	info, err := os.Stat(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return skip("it does not exist yet")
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
		return ok("owned by this user, mode %04o", info.Mode().Perm())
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
		return skip("cannot read the free space: %v", err)
	}
	free, total := s.Bavail*uint64(s.Bsize), s.Blocks*uint64(s.Bsize)
	switch {
	case free < noSpace:
		return fail("df -h "+dir+"; lpmos image list shows the images, lpmos image delete removes one",
			"the disk of %s is full: %s of %s are free, and a node writes every change to disk before it answers", dir, bytesText(free), bytesText(total))
	case s.Files > 0 && s.Ffree < noInodes:
		return fail("df -i "+dir, "the disk of %s has only %d free inodes", dir, s.Ffree)
	case s.Flags&unix.ST_RDONLY != 0:
		return fail("sudo mount -o remount,rw "+mountOf(dir), "the disk of %s is read-only", dir)
	case free < fewSpace:
		return warn("df -h "+dir, "%s of %s are free on the disk of %s: barely enough for an image", bytesText(free), bytesText(total), dir)
	}
	return ok("%s of %s are free on the disk of %s", bytesText(free), bytesText(total), dir)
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
			return fail("df -h "+dir, "writing in %s: %v", dir, err)
		}
		if err := f.Sync(); err != nil {
			return fail("sudo dmesg | tail", "the disk of %s fails to sync: %v", dir, err)
		}
		times = append(times, time.Since(began))
	}
	slices.Sort(times)
	median, worst := times[len(times)/2], times[len(times)-1]
	text := fmt.Sprintf("the disk of %s syncs a write in %s (the slowest of %d took %s)", dir, shortTime(median), syncTries, shortTime(worst))
	if median > slowSync {
		return warn("put data_dir on an SSD", "%s: every change in the cluster waits for it", text)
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

// imageStore reads every manifest as the node would, and changes none.
func (h *Host) imageStore(context.Context) Finding {
	dir := filepath.Join(h.Config.DataDir, "images", "manifests")
	entries, err := os.ReadDir(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return skip("no images yet")
	case errors.Is(err, fs.ErrPermission):
		return skip("only the node's user can read them: run sudo lpmos doctor")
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
		return fail("import them again with lpmos image import", "%d of %d images cannot be read: %s", len(bad), n+len(bad), strings.Join(bad, ", "))
	}
	return ok("the manifests of %d images can be read", n)
}

// certificates checks those with which the nodes authenticate each other.
func (h *Host) certificates(context.Context) Finding {
	id, err := trust.Load(h.Config.DataDir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return skip("this node is not in a cluster yet; lpmos up creates one")
	case errors.Is(err, fs.ErrPermission):
		return skip("only the node's user can read them: run sudo lpmos doctor")
	case err != nil:
		return fail("put "+filepath.Join(h.Config.DataDir, "trust")+" back from a copy, or join again with an empty data directory", "%v", err)
	}
	now := h.Now()
	if now.After(id.CA.NotAfter) {
		return fail("check the clock with date; if it is right, lpmos backup, then start a new cluster with lpmos restore", "the cluster's certificate authority expired on %s: machines and browsers no longer accept the nodes", day(id.CA.NotAfter))
	}
	if left := id.CA.NotAfter.Sub(now); left < 180*24*time.Hour {
		return warn("plan a new cluster: lpmos backup and lpmos restore", "the cluster's certificate authority expires on %s", day(id.CA.NotAfter))
	}
	ends := id.Certificate().Leaf.NotAfter
	switch begins := id.Certificate().Leaf.NotBefore; {
	case now.Before(id.CA.NotBefore):
		return skip("they cannot be judged while the clock is wrong")
	case now.Before(begins):
		return warn("sudo lpmos up", "this node's certificate begins on %s: it was issued while the clock was ahead; the node renews it when it starts", day(begins))
	case now.After(ends):
		return warn("sudo lpmos up", "this node's certificate expired on %s; the node renews it when it starts", day(ends))
	case ends.Sub(now) < 14*24*time.Hour:
		return warn("sudo lpmos up; if it runs, sudo lpmos node renew", "this node's certificate expires on %s; a running node would have renewed it", day(ends))
	}
	return ok("this node's is valid until %s, the cluster's certificate authority until %s", day(ends), day(id.CA.NotAfter))
}

// tlsCertificate checks the dashboard's configured certificate.
func (h *Host) tlsCertificate(context.Context) Finding {
	if h.Config.TLSCert == "" {
		return skip("none is configured; the dashboard uses one from the cluster's certificate authority")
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
		return fail("get a new one; it is reloaded when it changes", "%s expired on %s: browsers refuse the dashboard", h.Config.TLSCert, day(leaf.NotAfter))
	case now.Before(leaf.NotBefore):
		return fail("date", "%s is not valid before %s", h.Config.TLSCert, day(leaf.NotBefore))
	case leaf.NotAfter.Sub(now) < 14*24*time.Hour:
		return warn("get a new one; it is reloaded when it changes", "%s expires on %s", h.Config.TLSCert, day(leaf.NotAfter))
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
