package appliance

import (
	"fmt"
	"log/slog"
	"syscall"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/host/confine"
	"github.com/lpmos/lpmos/appliance/host/datadir"
)

// Confine drops the privileges that a node does not need. Call it before Run, in a process that does
// nothing else: it cannot be undone.
func Confine(cfg config.Config, log *slog.Logger) error {
	// Make the node's files private by default. This is deferred because the data directory's parents must
	// be created traversable.
	defer syscall.Umask(0o077)
	u, err := confine.Find(cfg.User)
	if err != nil {
		return err
	}
	own := confine.Current()
	switch {
	case own.Root() && u.Root():
		log.Warn("running as root because of the user setting; a compromise of this node would affect the whole host")
	case own.Root():
		if err := datadir.Check(cfg.DataDir); err != nil {
			return err
		}
		if err := datadir.HandOver(cfg.DataDir, u); err != nil {
			return err
		}
		if err := confine.Become(u); err != nil {
			return err
		}
		if err := confine.Passable(cfg.DataDir, u); err != nil {
			return err
		}
		log.Info("dropped root privileges", "user", u.UID, "capabilities", confine.Held())
	case cfg.User != "" && own.UID != u.UID:
		return fmt.Errorf("user: running as user %d and cannot switch to %s; start the node as root or as that user, or remove the user setting", own.UID, u)
	default:
		if err := confine.Passable(cfg.DataDir, own); err != nil {
			return err
		}
		if err := confine.CloseMemory(); err != nil {
			return err
		}
	}
	if err := confine.ForbidExec(); err != nil {
		log.Warn("failed to block this node from executing other programs", "reason", err)
	}
	return nil
}
