package fleet

func (s *State) modelBarsFastBoot(m *Machine) string { return "" }
