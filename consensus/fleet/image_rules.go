package fleet

import (
	"cmp"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

func (b PutImage) apply(s *State, c Command) (any, error) {
	img := b.Image
	switch {
	case !plain.ValidName(img.Name):
		return nil, invalid("name", "invalid image name %q: use up to 64 lowercase letters, digits, dots, dashes and underscores", img.Name)
	case !wire.IsDigest(img.Digest):
		return nil, invalid("digest", "image %s: invalid digest %q", img.Name, img.Digest)
	case img.SizeBytes == 0:
		return nil, invalid("size_bytes", "image %s is empty", img.Name)
	}
	img.CreatedAt = c.At
	img.Facts = s.factsAtLevel(img.Facts)
	if s.level < LevelConsent {
		img.Origin, img.Checksum = nil, ""
	}
	replaced := s.images[img.Name]
	s.images[img.Name] = &img
	s.events = append(s.events, Event{Type: EventImage, Name: img.Name, Image: &img})
	s.record(c, audit.Record{Image: img.Digest}, audit.Fact{Kind: "image.added", Args: audit.Args{"image": img.Name,
		"replaced": replaced != nil && s.level >= LevelDefaults}})
	if replaced != nil {
		s.followImage(replaced, c)
	}
	return &img, nil
}

func (b DeleteImage) apply(s *State, c Command) (any, error) {
	img := s.images[b.Name]
	if img == nil {
		return nil, refuse(NotFound, "image %s not found", b.Name)
	}
	for _, t := range s.CurrentTasks() { // in order: every node gives the same answer
		if t.Open() && t.Spec.ImageName() == b.Name {
			return nil, refuse(Conflict, "image %s is in use by open task %s of %s; wait for the task, or cancel it", b.Name, t.ID,
				cmp.Or(s.machines[t.MachineID], &Machine{Name: t.TargetMAC}).Name)
		}
	}
	delete(s.images, b.Name)
	s.events = append(s.events, Event{Type: EventImageDeleted, Name: b.Name})
	s.record(c, audit.Record{Image: img.Digest}, audit.Fact{Kind: "image.deleted", Args: audit.Args{"image": img.Name}})
	return img, nil
}

// noteSystem records what is known of the system that a task has installed, since its image may be
// replaced or deleted.
func (s *State) noteSystem(t *Task, in *Installed) {
	if s.level < LevelConsent {
		return
	}
	if f := s.FactsOf(in.Digest); f != nil {
		in.Config, in.User = f.Config, f.User
	}
	if ports := t.Plan.FirstBoot.SSHPorts; s.level >= LevelHosts && len(ports) > 0 && ports[0] != wire.DefaultSSHPort {
		in.SSHPort = ports[0]
	}
	t.Silent = s.StaysSilent(t.Plan)
}

// StaysSilent reports whether the system that a plan installs has no way to say that it is up.
func (s *State) StaysSilent(p *wire.Plan) bool {
	config := cmp.Or(s.FactsOf(p.Image.Digest), &wire.ImageFacts{}).Config
	unreached := p.Layout.NoSeed && !config.Ignition() && !config.Talos()
	return unreached || config.Silent()
}

// FactsOf returns the facts of the image that has this digest, or nil.
func (s *State) FactsOf(digest string) *wire.ImageFacts {
	for _, img := range s.Images() {
		if img.Digest == digest && img.Facts != nil {
			return img.Facts
		}
	}
	return nil
}
