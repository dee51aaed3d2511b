package fleet

// Content names something in the nodes' image stores, for messages about its copies. It is not part of
// the state.
type Content struct {
	Digest string
	Title  string // "image debian-12"
	Upload string // how to bring it back when every copy is lost
}

// ImageContent is the content of an image.
func ImageContent(name, digest string) Content {
	return Content{digest, "image " + name, "import the same file again: lpmos image import FILE --name " + name}
}

// ErasingFiles returns the files that a boot request needs, if it may erase a disk.
func (s *State) ErasingFiles(next *NextBoot) []Content {
	if next == nil || !next.Erases {
		return nil
	}
	return s.filesOf(next.Profile)
}

// ContentsOf returns what a task needs from the image stores: its image, or the files of its profile.
func (s *State) ContentsOf(t *Task) []Content {
	img := s.images[t.Spec.Image]
	switch {
	case !t.Spec.NeedsImage():
		return s.filesOf(t.Spec.Profile)
	case t.Plan != nil:
		return []Content{ImageContent(t.Plan.Image.Name, t.Plan.Image.Digest)}
	case img != nil:
		return []Content{ImageContent(img.Name, img.Digest)}
	}
	return nil
}

func (s *State) filesOf(profile string) (out []Content) {
	p := s.profiles[profile]
	if p == nil {
		return nil
	}
	for _, f := range p.AllFiles() {
		out = append(out, Content{f.Digest, "file " + f.Name + " of profile " + p.Name, "add the profile again with lpmos profile add"})
	}
	return out
}
