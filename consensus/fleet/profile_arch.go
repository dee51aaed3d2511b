package fleet

// DescribeProfile gives a profile the architecture that the version which stored it did not read. It does nothing if
// the profile has been replaced since.
type DescribeProfile struct {
	Name   string
	Digest string
	Arch   string
}

func (b DescribeProfile) apply(s *State, _ Command) (any, error) {
	old := s.profiles[b.Name]
	if old == nil || old.Digest != b.Digest {
		return nil, nil
	}
	p := *old
	p.Arch = b.Arch
	s.profiles[p.Name] = &p
	s.events = append(s.events, Event{Type: EventProfile, Name: p.Name, Profile: &p})
	return nil, nil
}

// Program returns the file whose header tells the profile's architecture, or nil.
func (p *Profile) Program() *ProfileFile {
	if p.Kernel != nil {
		return p.Kernel
	}
	return p.UEFI
}

// isForAnotherCPU reports whether the program that the machine would start is known not to run on it.
func (p *Profile) isForAnotherCPU(m *Machine) bool {
	arch := m.Inventory.CPU.Arch
	if p.Kind == ProfileProgram && m.Inventory.Firmware.Mode == "bios" {
		return false // it starts the other program
	}
	return p.Arch != "" && arch != "" && p.Arch != arch
}
