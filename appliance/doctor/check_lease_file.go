package doctor

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/lpmos/lpmos/netboot/lease"
)

// leaseFile reads the lease file of a stopped node as the node would, and changes nothing.
func (h *Host) leaseFile(context.Context) Finding {
	if h.Inside || h.node.runs {
		return skip("the running node reports on its lease file itself")
	}
	path := filepath.Join(h.Config.DataDir, lease.FileName)
	c, err := lease.Read(path)
	switch {
	case errors.Is(err, lease.ErrDamaged):
		return fail("start the node: it sets the file aside, serves known machines and renewals at once, and new clients after 90 minutes",
			"%v", err)
	case errors.Is(err, fs.ErrNotExist):
		return skip("no leases yet")
	case errors.Is(err, fs.ErrPermission):
		return skip("no permission to read the leases; run sudo lpmos doctor")
	case errors.Is(err, lease.ErrLocked):
		return skip("%s is in use by another process", path)
	case err != nil:
		return fail("ls -l "+path, "%v", err)
	case c.Hold > 0:
		return warn("start the node, and keep it running",
			"an earlier lease file was lost, so new clients get no address until the node has run for another %.0f min", c.Hold.Minutes())
	}
	return ok("%s is intact", path)
}
