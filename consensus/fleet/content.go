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
func (s *State) ErasingFiles(next *NextBoot) (out []Content) {
	if next == nil || !next.Erases {
		return nil
	}
	p := s.Profile(next.Profile)
	if p == nil {
		return nil
	}
	for _, f := range p.AllFiles() {
		out = append(out, Content{f.Digest, "file " + f.Name + " of profile " + p.Name, "add the profile again with lpmos profile add"})
	}
	return out
}
