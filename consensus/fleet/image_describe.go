package fleet

import "github.com/lpmos/lpmos/agent/wire"

// DescribeImage gives an image the facts that the version which imported it did not find. It does
// nothing unless State.CanDescribe says so. The result is the *Image.
type DescribeImage struct {
	Name   string
	Digest string
	Facts  wire.ImageFacts
	Arch   string `json:",omitempty"`
}

func (b DescribeImage) apply(s *State, _ Command) (any, error) {
	if !s.CanDescribe(b) {
		return s.images[b.Name], nil
	}
	img := s.described(b)
	s.images[img.Name] = img
	s.events = append(s.events, Event{Type: EventImage, Name: img.Name, Image: img})
	if s.level < LevelConsent {
		return img, nil
	}
	for _, t := range s.plannedWith(img) {
		if t.Undecided() {
			s.putTask(s.Replanned(t), EventStatus)
		}
	}
	return img, nil
}

// LacksFacts reports whether a look at the image would find more that the cluster can store.
func (s *State) LacksFacts(img *Image) bool {
	if img.Facts == nil {
		return s.level >= LevelRacks
	}
	if s.level < LevelPlans {
		return s.level >= LevelConsent && img.Facts.Version < factsVersionLevel4
	}
	if s.level < LevelHosts {
		return s.versionOf(img.Facts) < factsVersionLevel5
	}
	if s.level < LevelHistory {
		return s.versionOf(img.Facts) < factsVersionLevel10
	}
	return s.versionOf(img.Facts) < wire.FactsVersion
}

// CanDescribe reports whether the command would take effect now. It has to wait for as long as it
// would change a plan that somebody has approved.
func (s *State) CanDescribe(b DescribeImage) bool {
	old := s.images[b.Name]
	switch {
	case old == nil || old.Digest != b.Digest || s.level < LevelRacks:
		return false
	case s.level < LevelConsent:
		return old.Facts == nil
	case old.Facts != nil && s.versionOf(old.Facts) >= s.versionOf(&b.Facts):
		return false
	}
	img := s.described(b)
	for _, t := range s.plannedWith(old) {
		if t.Status != wire.StatusApproved && t.FirstApproval == nil {
			continue
		}
		// A refusal counts as the empty plan.
		before, _ := s.MakePlan(s.machines[t.MachineID], t.Spec, old)
		after, _ := s.MakePlan(s.machines[t.MachineID], t.Spec, img)
		if before.Hash() != after.Hash() {
			return false
		}
	}
	return true
}

func (s *State) described(b DescribeImage) *Image {
	img := *s.images[b.Name]
	img.Facts = s.factsAtLevel(&b.Facts)
	if img.Facts.Version > 0 {
		img.Arch = b.Arch
	}
	return &img
}

// plannedWith returns the tasks of an image that have a plan, or a reason why not, and have yet to start.
func (s *State) plannedWith(img *Image) (tasks []*Task) {
	for _, t := range s.CurrentTasks() {
		waits := t.Undecided() || t.Status == wire.StatusApproved
		if waits && t.Spec.ImageName() == img.Name && s.machines[t.MachineID] != nil {
			tasks = append(tasks, t)
		}
	}
	return tasks
}
