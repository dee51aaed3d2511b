package fleet

import (
	"cmp"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// A machine that runs from memory boots a profile every time. These boots write no log entry, so they also work while
// the cluster has no quorum. They do not count towards a hold, because the machine runs no agent that could report.
// Tasks and one-time boots take precedence. Installing to the machine's disk clears the setting, because the installed
// OS would otherwise never run.

// EveryBoot is the profile that a machine boots in place of its disk.
type EveryBoot struct {
	Profile string    `json:"profile"`
	Token   string    `json:"token"` // the secret in the URLs of its answer files
	By      string    `json:"by"`
	At      time.Time `json:"at"`
}

type (
	// SetEveryBoot has a machine boot a profile every time. The result is a *Machine.
	SetEveryBoot struct {
		MachineID string
		Profile   string
		Digest    string `json:",omitempty"` // of the profile as it was seen; "" takes any
		Token     string
	}

	// EndEveryBoot ends that. The result is a *Machine.
	EndEveryBoot struct{ MachineID string }
)

func (b SetEveryBoot) apply(s *State, c Command) (any, error) {
	old := s.machines[b.MachineID]
	if old == nil {
		return nil, refuse(NotFound, "machine %s not found", b.MachineID)
	}
	p, err := s.checkEveryBoot(old, b.Profile, c.At)
	switch {
	case err != nil:
		return nil, err
	case b.Digest != "" && b.Digest != p.Digest:
		return nil, refuse(Precondition, "profile %s changed since you reviewed it; review it again", p.Name)
	case old.BootsEveryTime(p.Name):
		return old, nil
	case old.Protected:
		return nil, old.refuseOtherSystem()
	case b.Token == "" || s.byBoot[b.Token] != "":
		return nil, invalid("id", "a unique token is required to boot a profile every time")
	}
	m := *old
	m.EveryBoot = &EveryBoot{Profile: p.Name, Token: b.Token, By: c.Actor, At: c.At}
	m.Netboots, m.Held = 0, nil // it no longer waits for an agent
	s.putMachine(&m, EventMachine)
	s.record(c, audit.Record{Machine: m.ID, Serial: m.IDs.Serial, Image: p.Digest},
		audit.Fact{Kind: "boot.every_time_set", Args: audit.Args{"machine": m.Name, "profile": p.Name}})
	return &m, nil
}

// checkEveryBoot says why the machine cannot be set to boot the profile every time.
func (s *State) checkEveryBoot(m *Machine, profile string, at time.Time) (*Profile, error) {
	if p := s.Profile(profile); p != nil && p.Erases {
		return nil, refuse(Conflict, "profile %s may erase a disk and requires approval for each boot, so machine %s cannot boot it every time; if the profile does not write to disks, add it again with --erases no", p.Name, m.Name)
	}
	p, err := s.CheckBoot(m, profile)
	switch {
	case err != nil:
		return nil, err
	case p.Kind == ProfileAgent:
		return nil, refuse(Conflict, "machine %s cannot boot the agent every time; for a one-time inventory, run lpmos machine boot %s agent", m.Name, m.Name)
	case m.installing(at):
		return nil, m.refuseInstalling()
	}
	return p, s.CheckValues(p, m, nil)
}

// CheckEveryBoot says why a machine can no longer boot its profile. Both may have been edited since it was assigned.
func CheckEveryBoot(s *State, m *Machine) error {
	p := s.Profile(m.EveryBoot.Profile)
	if p == nil { // m is older than the state
		return nil
	}
	return cmp.Or(p.fits(m, s), s.CheckValues(p, m, nil))
}

func (m *Machine) refuseOtherSystem() error {
	return refuse(Conflict, "machine %s is protected, so the profile that it boots every time cannot be changed; an admin can unprotect it: lpmos machine unprotect %s", m.Name, m.Name)
}

func (b EndEveryBoot) apply(s *State, c Command) (any, error) {
	old := s.machines[b.MachineID]
	switch {
	case old == nil:
		return nil, refuse(NotFound, "machine %s not found", b.MachineID)
	case old.EveryBoot == nil:
		return nil, refuse(Conflict, "machine %s is not set to boot a profile every time", old.Name)
	case old.Protected:
		return nil, old.refuseOtherSystem()
	}
	m := *old
	m.EveryBoot = nil
	s.putMachine(&m, EventMachine)
	s.recordMachine(c, &m, audit.Fact{Kind: "boot.every_time_ended", Args: audit.Args{"profile": old.EveryBoot.Profile}})
	return &m, nil
}

// endEveryBootForInstall changes m, whose disk is being handed to an install.
func (s *State) endEveryBootForInstall(m *Machine, c Command) {
	if m.EveryBoot == nil {
		return
	}
	s.recordMachine(c, m, audit.Fact{Kind: "boot.every_time_replaced", Args: audit.Args{"profile": m.EveryBoot.Profile}})
	m.EveryBoot = nil
}

// BootsEveryTime reports whether the machine is set to boot this profile every time.
func (m *Machine) BootsEveryTime(profile string) bool {
	return m.EveryBoot != nil && m.EveryBoot.Profile == profile
}

// mayBootEveryTime is false during an id conflict: the answer files may hold another machine's secrets.
func (m *Machine) mayBootEveryTime() bool { return m.EveryBoot != nil && m.IDConflict == "" }

// notBootedEveryTime refuses to remove such a profile, or to let it erase.
func (s *State) notBootedEveryTime(profile string) error {
	for _, m := range s.Machines() {
		if m.BootsEveryTime(profile) {
			return refuse(Conflict, "machine %s boots profile %s every time, so the profile cannot be removed or changed to erase disks; first run lpmos machine boot %s --every-time --cancel", m.Name, profile, m.Name)
		}
	}
	return nil
}

// EveryBootFor is TakeBoot for a profile that is booted every time, and changes nothing. It returns
// the profile and the token for its URLs.
func (s *State) EveryBootFor(mac string, uuids []string) (p *Profile, token string, err error) {
	m := s.MachineByMAC(mac)
	if m == nil || m.EveryBoot == nil {
		return nil, "", refuse(Conflict, "the boot request is no longer active")
	}
	if (TakeBoot{UUIDs: uuids}).another(m.IDs) {
		return nil, "", refuse(Conflict, "the client has UUID %.40s, but machine %s has UUID %s", uuids[0], m.Name, m.IDs.UUID)
	}
	p, err = s.CheckBoot(m, m.EveryBoot.Profile)
	if err != nil {
		return nil, "", err
	}
	return p, m.EveryBoot.tokenFor(mac), nil
}

// tokenFor appends the boot NIC's MAC to the token. Answer files refer to that NIC, and no node has recorded it.
func (e *EveryBoot) tokenFor(mac string) string {
	return e.Token + "." + strings.ReplaceAll(strings.ToLower(mac), ":", "")
}

// EveryBootByToken finds the machine that got this token from EveryBootFor, and describes its boot. Both
// are nil if there is none.
func (s *State) EveryBootByToken(token string) (*Machine, *ProfileBoot) {
	secret, _, _ := strings.Cut(token, ".")
	m := s.machines[s.byBoot[secret]]
	if m == nil || !m.mayBootEveryTime() {
		return nil, nil
	}
	for _, mac := range m.IDs.MACs {
		if m.EveryBoot.tokenFor(mac) == token {
			return m, &ProfileBoot{Profile: m.EveryBoot.Profile, MAC: mac}
		}
	}
	return nil, nil
}
