package consensus

import (
	"errors"
	"fmt"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/consensus/boltspace"
	"github.com/lpmos/lpmos/consensus/fleet"
)

const (
	// logReserve is kept allocated at the end of the log. It holds a few thousand small commands.
	logReserve = 2 << 20
	// watchSpaceEvery is how often the reserve is refilled and the free space is measured.
	watchSpaceEvery = 2 * time.Second
)

// reserveAfter is how much of the reserve a command has to leave for more important ones.
func reserveAfter(body fleet.Body) int64 {
	switch body.(type) {
	case fleet.DeleteImage, fleet.CreateCode, fleet.RedeemLogin:
		return 0 // the admin's way out of a full disk
	case fleet.NoteLeader, fleet.PutNode, fleet.ClaimPool, fleet.TakePool, fleet.NoteBackup, fleet.NoteRecoveryKeyRead,
		fleet.CreateSession, fleet.TouchSession, fleet.EndSession:
		return logReserve / 2 // needed to start, lease and sign in, but they recur without an admin
	}
	return logReserve
}

// admit refuses an entry that would use up the reserve. Only the only voter does that: a failed write would cost it
// the leadership, and with that every command. A leader with other voters should step down, and so lets the write fail.
func (n *Node) admit(entry []byte) error {
	if n.voters() > 1 {
		return nil
	}
	size := 2 * int64(len(entry)) // bbolt fills its pages by half
	if boltspace.Reserve(n.disk.path, logReserve+size) {
		n.health.lacks.Store(0)
		return nil
	}
	n.health.lacks.Store(logReserve + size)
	commands, err := fleet.DecodeEntry(entry)
	if err != nil {
		return err
	}
	for _, c := range commands {
		leave := reserveAfter(c.Body)
		if leave > 0 && !boltspace.Reserve(n.disk.path, leave+size) {
			return ErrNoSpace
		}
	}
	return nil
}

// watchSpace refills the reserve and measures the free space.
func (n *Node) watchSpace() {
	lacks := n.health.lacks.Load()
	if boltspace.Reserve(n.disk.path, max(logReserve, lacks)) {
		n.health.lacks.CompareAndSwap(lacks, 0)
	}
	if space, err := measureSpace(n.dir.path); err == nil {
		n.health.space.Store(&space)
	}
}

// DiskFull reports whether a change was refused or failed for lack of space, and there has been none since.
func (n *Node) DiskFull() bool { return errors.Is(n.health.state(), ErrNoSpace) }

// DiskHealth reports on the space in the data directory, as last measured.
func (n *Node) DiskHealth() service.Report {
	if space := n.health.space.Load(); space != nil {
		return space.report(n.dir.path, n.DiskFull())
	}
	return service.Report{Service: service.Disk, State: service.OK}
}

// diskSpace describes a filesystem. A total of 0 means that there is no limit.
type diskSpace struct {
	free, total        uint64 // bytes
	freeInodes, inodes uint64
}

func freeBytes(dir string) (uint64, error) {
	space, err := measureSpace(dir)
	return space.free, err
}

// lowMark is the free space below which the node warns: 4%, but from 256 MiB to 10 GiB, and at most a quarter.
func (s diskSpace) lowMark() uint64 {
	return min(max(s.total/25, 256<<20), 10<<30, s.total/4)
}

func (s diskSpace) report(dir string, isFull bool) service.Report {
	r := service.Report{Service: service.Disk, State: service.Warning}
	r.Fix = fmt.Sprintf("free up space on that filesystem (df -h %s), or delete an unused image with "+
		"lpmos image list and lpmos image delete NAME", dir)
	left := fmt.Sprintf("%s of %s free", plain.Bytes(s.free), plain.Bytes(s.total))
	switch {
	case isFull, s.total > 0 && s.free < 1<<20:
		r.State = service.Down
		r.Problem = fmt.Sprintf("the filesystem containing %s is full (%s), so most changes cannot be saved", dir, left)
	case s.free < s.lowMark():
		r.Problem = fmt.Sprintf("the filesystem containing %s is almost full (%s)", dir, left)
	case s.freeInodes < min(1000, s.inodes/10):
		r.Problem = fmt.Sprintf("the filesystem containing %s has only %d free inodes", dir, s.freeInodes)
		r.Fix = fmt.Sprintf("delete files on that filesystem (df -i %s)", dir)
	default:
		return service.Report{Service: service.Disk, State: service.OK}
	}
	return r
}
