package fleet

import (
	"github.com/lpmos/lpmos/agent/wire"
)

// followCaveats notes what a command means for the certificates from before it. Going by the order of the log,
// it depends on no clock. Caveats have no events of their own, since each comes with that of its cause.
func (s *State) followCaveats(c Command, events []Event) {
	if s.level < LevelPlans || len(s.certificates) == 0 {
		return
	}
	taken, takesBoot := c.Body.(TakeBoot)
	_, setsEveryBoot := c.Body.(SetEveryBoot)
	_, starts := c.Body.(StartInstall)
	_, raisesEpoch := c.Body.(RaiseEpoch)
	for _, ev := range events {
		m, t := ev.Machine, ev.Task
		switch {
		case ev.Type == EventHardware:
			for _, e := range s.certificatesNear(m) {
				s.addCaveat(e, s.caveatInReport(e, m))
			}
		case starts && t != nil && t.Status == wire.StatusInstalling && t.Plan.Installs():
			s.noteUse(s.machines[t.MachineID], t.Plan.Disks(), Caveat{Kind: CaveatInstalled, At: c.At})
		case takesBoot && m != nil && m.LastBoot != nil && m.LastBoot.ID == taken.ID:
			s.noteUse(m, m.LastBoot.Disks(), Caveat{Kind: m.LastBoot.caveatKind(), At: c.At, Profile: m.LastBoot.Profile})
		case setsEveryBoot && m != nil && m.EveryBoot != nil:
			s.noteUse(m, nil, Caveat{Kind: CaveatBooted, At: c.At, Profile: m.EveryBoot.Profile})
		case raisesEpoch && ev.Type == EventCluster:
			for _, e := range s.certificates {
				s.addCaveat(e, &Caveat{Kind: CaveatRestored, At: c.At})
			}
		}
	}
}

// noteUse gives the caveat to the machine's certificates, and to those of the disks that are written, wherever
// these were erased.
func (s *State) noteUse(m *Machine, written []wire.PlanDisk, c Caveat) {
	c.Machine = m.Name
	for _, e := range s.certificatesNear(m) {
		if s.IsCertificateOf(e, m) {
			s.addCaveat(e, &c)
			continue
		}
		for _, d := range written {
			if findCertified(e.Erased, d.DiskID, false) != nil {
				s.addCaveat(e, &Caveat{Kind: CaveatWritten, At: c.At, Machine: m.Name, Disk: d.String()})
			}
		}
	}
}

// addFirstCaveats notes what speaks against a certificate from the start.
func (s *State) addFirstCaveats(e *EraseCertificate, t *Task, m *Machine) {
	if len(e.Erased) == 0 {
		return
	}
	if !t.isEndedByAgent() {
		s.addCaveat(e, &Caveat{Kind: CaveatUnseen, At: t.lastHeard(), Machine: m.Name})
	}
	if t.Plan.Installs() || m.Erased == nil && !m.Unfinished {
		s.addCaveat(e, &Caveat{Kind: CaveatHasSystem, At: e.EndedAt, Machine: m.Name})
	}
	if m.EveryBoot != nil {
		s.addCaveat(e, &Caveat{Kind: CaveatBooted, At: e.EndedAt, Machine: m.Name, Profile: m.EveryBoot.Profile})
	}
	if t.Status == wire.StatusInterrupted { // by a report, which may lack a disk that was finished
		s.addCaveat(e, s.caveatInReport(e, m))
	}
}

// addCaveat stores a copy, unless the certificate has one that is as grave. c may be nil.
func (s *State) addCaveat(e *EraseCertificate, c *Caveat) {
	key := caveatKey(e.Number)
	if c.weight() > s.caveats[key].weight() {
		stored := *c
		stored.Number = e.Number
		s.caveats[key] = &stored
		s.followWarning(e)
	}
}
