package netboot

import (
	"context"
	"slices"
	"time"

	"github.com/lpmos/lpmos/netboot/bootloader"
	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// loaderSilence is how long a machine may do nothing after it has fetched a bootloader. Firmware that has refused the
// file may try IPv6 and other NICs first, and then boot an OS that needs time to show itself.
const loaderSilence = bootloader.LoaderSilence

// LoaderFleet lets the cluster take part in finding a machine's bootloader. No boot waits for it.
type LoaderFleet interface {
	// SaveLoader stores what was learned about a known machine.
	SaveLoader(ctx context.Context, machineID string, learned bootloader.Learned) error
	// RetryLoader reports whether the machine is rebooted. It has been stuck since it fetched a bootloader.
	RetryLoader(ctx context.Context, machineID string, since time.Time) bool
}

// watchLoaders runs until ctx ends.
func (s *Server) watchLoaders(ctx context.Context) {
	tick := time.NewTicker(stallEvery)
	defer tick.Stop()
	for s.cfg.LoaderFleet != nil {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-s.loaders.Changed:
		}
		limited, cancel := context.WithTimeout(ctx, servedTime)
		s.retryLoaders(limited)
		s.saveLoaders(limited)
		cancel()
	}
}

// saveLoaders keeps what it cannot save, as of a machine that is still unknown, for the next round.
func (s *Server) saveLoaders(ctx context.Context) {
	for _, mac := range s.loaders.Matching(func(m bootloader.Loading) bool { return m.Unsaved }) {
		d, learned := s.cfg.Fleet.Decide(ctx, Machine{MAC: mac}), s.loaders.Of(mac).Learned
		if d.MachineID == "" {
			continue
		}
		if learned.Seq > d.Learned.Seq {
			if err := s.cfg.LoaderFleet.SaveLoader(ctx, d.MachineID, learned); err != nil {
				s.cfg.Log.Debug("failed to save a machine's bootloader; will retry", "mac", mac, "err", err)
				return
			}
		}
		s.loaders.Update(mac, func(m *bootloader.Loading) { m.Unsaved = m.Learned != learned })
	}
}

// retryLoaders asks for a reboot of the machines whose bootloader has failed, and whose firmware has given up.
func (s *Server) retryLoaders(ctx context.Context) {
	now := s.cfg.Now()
	isDue := func(m bootloader.Loading) bool {
		waited := now.Sub(m.StuckSince)
		return waited >= loaderSilence && waited < bootloader.LoaderStarts
	}
	for _, mac := range s.loaders.Matching(isDue) {
		d, m := s.cfg.Fleet.Decide(ctx, Machine{MAC: mac}), s.loaders.Of(mac)
		if d.MachineID == "" || !isDue(m) || !s.isSilent(mac, now) {
			continue
		}
		if m.Attempt.File != "" {
			hasNoOther := bootloader.FixedLoader(d.loaderFacts(), s.cfg.UEFILoader, pxe.PlatformOfFile(m.Attempt.File)) != ""
			if hasNoOther || !s.loaders.HasFailed(mac, m.Attempt, d.loaderFacts(), now) {
				continue
			}
		}
		if !s.cfg.LoaderFleet.RetryLoader(ctx, d.MachineID, m.StuckSince) {
			continue
		}
		// The verdict cannot wait for the firmware, whose POST may take longer than bootloader.LoaderStarts.
		if learned, failed := s.loaders.Asks(mac, d.loaderFacts(), now); failed != nil {
			s.events.Add(event.Event{At: now, MAC: mac, Kind: event.KindDHCP, Text: bootloader.FailureText(*failed, learned.Use, false)})
		}
		s.loaders.Worked(mac)
	}
}

// isSilent reports whether no node has seen traffic from the machine for loaderSilence, and no download is in progress.
func (s *Server) isSilent(mac string, now time.Time) bool {
	seen := s.events.Of(mac)
	if s.cfg.Elsewhere != nil {
		seen = slices.Concat(seen, s.cfg.Elsewhere(mac))
	}
	var last event.Event
	for _, e := range seen {
		if e.Kind != event.KindStall && !e.At.Before(last.At) {
			last = e
		}
	}
	return last.Step != event.StepAsked && now.Sub(last.At) >= loaderSilence
}

// noteIPXE notes that iPXE runs, even if another node answers it.
func noteIPXE(l *bootloader.Loaders, m Machine) {
	if m.Firmware.Stage == pxe.StageIPXE {
		l.Started(m.MAC, false)
	}
}
