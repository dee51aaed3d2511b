package appliance

import (
	"context"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot/bootloader"
)

// loaderFleet implements netboot.LoaderFleet.
type loaderFleet struct{ n *node }

func learnedForNetboot(l fleet.LearnedBootloader) bootloader.Learned {
	return bootloader.Learned{Seq: l.Seq, Use: bootloader.UEFILoader(l.Use), Failed: bootloader.UEFILoader(l.Failed),
		Hung: l.Hung, Misses: l.Misses, Reported: l.Reported}
}

func (f loaderFleet) SaveLoader(ctx context.Context, machineID string, l bootloader.Learned) error {
	learned := fleet.LearnedBootloader{Seq: l.Seq, Use: string(l.Use), Failed: string(l.Failed),
		Hung: l.Hung, Misses: l.Misses, Reported: l.Reported}
	_, err := f.n.member.Node.Propose(ctx, fleet.LearnBootloader{MachineID: machineID, Learned: learned})
	return err
}

func (f loaderFleet) RetryLoader(ctx context.Context, machineID string, since time.Time) bool {
	cluster := f.n.member.Node
	var m *fleet.Machine
	var err error
	cluster.View(func(s *fleet.State) { m, err = s.Machine(machineID), s.CheckBootloaderRetry(machineID, cluster.Now()) })
	if err != nil {
		return false // without an entry in the log
	}
	for _, mac := range m.IDs.MACs {
		if _, system := f.n.asked(mac, since); system {
			return false
		}
	}
	_, err = cluster.Propose(ctx, fleet.RetryBootloader{MachineID: machineID, Since: since})
	return err == nil
}
