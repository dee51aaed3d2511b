package site

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/textfile"
)

// Locate returns where a file is that the part with this path names.
func (s *Source) Locate(path, file string) string {
	if filepath.IsAbs(file) {
		return file
	}
	return filepath.Join(filepath.Dir(s.PlaceOf(path).File), file)
}

// Resolve gives the references their values. One whose file or variable does not exist stays without:
// the cluster may have the secret already.
func (s *Source) Resolve(getenv func(string) string) Mistakes {
	text := func(r *Reference, path string) {
		switch {
		case r == nil:
		case r.Env != "":
			r.Value = getenv(r.Env)
		case r.File != "":
			r.Value = s.readReferred(path, r.File)
		}
	}
	// Editors and echo end a file with a line break, which is no part of a password.
	line := func(r *Reference, path string) {
		text(r, path)
		if r != nil {
			r.Value = strings.TrimRight(r.Value, "\r\n")
		}
	}
	for i, p := range s.Presets {
		path := Item("presets", i) + ".user_data_from"
		text(p.UserDataFrom, path)
		for j := range p.UserDataParts {
			text(&p.UserDataParts[j], Item(path, j))
		}
		text(p.NetworkConfigFrom, Item("presets", i)+".network_config_from")
	}
	for i, p := range s.Profiles {
		line(p.ArgsFrom, Item("profiles", i)+".args_from")
		text(p.ScriptFrom, Item("profiles", i)+".script_from")
		for j, a := range p.Answers {
			text(a.TextFrom, Item("profiles", i)+"."+Item("answers", j)+".text_from")
		}
	}
	for i, n := range s.BMCNetworks {
		line(n.Password, Item("bmc_networks", i)+".password")
	}
	for i, w := range s.Webhooks {
		line(w.URL, Item("webhooks", i)+".url")
		line(w.Secret, Item("webhooks", i)+".secret")
	}
	for i, m := range s.Machines {
		line(m.BMCPassword, Item("machines", i)+".bmc_password")
	}
	return s.mistakes
}

func (s *Source) readReferred(path, file string) string {
	if s.textBytes > maxTextBytes {
		return ""
	}
	text, err := textfile.ReadFile(s.Locate(path, file))
	s.textBytes += len(text)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		s.refuse(s.PlaceOf(path), "%v", err)
	case strings.TrimSpace(text) == "":
		s.refuse(s.PlaceOf(path), "the file %q is empty", file)
	case s.textBytes > maxTextBytes:
		s.refuse(s.PlaceOf(path), "the site configuration and its referenced files exceed the limit of %d MiB", maxTextBytes>>20)
	}
	return text
}
