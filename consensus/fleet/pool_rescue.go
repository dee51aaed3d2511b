package fleet

import "github.com/lpmos/lpmos/consensus/fleet/people"

// CheckHolderBoot limits the role holder to the rescue system on its own machines. Other profiles may contain
// secrets. It allows every other role.
func (s *State) CheckHolderBoot(m *Machine, profile string, c Command) error {
	if c.ActorRole != people.Holder {
		return nil
	}
	if err := s.CheckUse(m, c); err != nil {
		return err
	}
	if profile != string(ProfileRescue) {
		return refuse(Forbidden, "the holder role can boot only the rescue system: lpmos machine boot %s rescue", m.Name)
	}
	// The rescue system can read every disk, and a new disk may come from another holder's machine.
	if m.hasUnapprovedDisk() {
		return refuse(Forbidden, "machine %s has a disk that is not approved; ask an admin to run lpmos pool approve %s",
			m.Name, m.Membership.Pool)
	}
	return nil
}

// CheckHolderCancel keeps the role holder from abandoning an installer that somebody else has booted.
func CheckHolderCancel(m *Machine, c Command) error {
	if c.ActorRole == people.Holder && m.NextBoot == nil && m.AwaitsInstaller() {
		return refuse(Forbidden, "the holder role cannot cancel the installer on machine %s; ask an admin", m.Name)
	}
	return nil
}
