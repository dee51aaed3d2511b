package appliance

import (
	"fmt"
	"log/slog"
	"syscall"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/confine"
	"github.com/lpmos/lpmos/appliance/datadir"
)

// Confine takes from this process what a node does not need, before it serves
// anybody. It is for a process that does nothing else from then on than to be a
// node: none of it comes back.
func Confine(cfg config.Config, log *slog.Logger) error {
	// Whatever the node writes is its owner's alone, also where somebody forgot to
	// say so. Directories above its own are made before, and are for all to pass.
	defer syscall.Umask(0o077)
	u, err := confine.Find(cfg.User)
	if err != nil {
		return err
	}
	own := confine.Current()
	switch {
	case own.Root() && u.Root():
		log.Warn("this node runs as root, because it is told to (user): whoever takes it over has the whole host")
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
		log.Info("this node has given up root", "user", u.UID, "capabilities", "net_bind_service,net_raw")
	case cfg.User != "" && own.UID != u.UID:
		return fmt.Errorf("user: this process runs as user %d and cannot become %s: start it as root or as that user, or leave user out", own.UID, u)
	default:
		if err := confine.Passable(cfg.DataDir, own); err != nil {
			return err
		}
		if err := confine.CloseMemory(); err != nil {
			return err
		}
	}
	if err := confine.ForbidExec(); err != nil {
		log.Warn("this node could be made to start programs", "reason", err)
	}
	return nil
}
