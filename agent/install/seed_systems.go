package install

import (
	"slices"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

func (in *installer) seedFiles() []disk.File { return seedFilesFor(in.Grant, in.BootMAC, in.hostKey) }

// seedFilesFor are the files of the seed for the system that the plan names. One that does not read the
// seed gets only the marker there, and so no second copy of its secrets.
func seedFilesFor(g wire.Grant, bootMAC string, key hostKey) []disk.File {
	files := seedFiles(g, bootMAC, key)
	fb := g.Plan.FirstBoot
	only := func(names ...string) []disk.File {
		return slices.DeleteFunc(files, func(f disk.File) bool { return !slices.Contains(names, f.Name) })
	}
	switch fb.System {
	case "":
		return files
	case wire.ConfigTalos:
		return append(only(MarkerName, "network-config"), talosFiles(g)...)
	}
	return only(MarkerName)
}

// talosFiles are the machine's name and its configuration. Without one, Talos waits in maintenance mode.
func talosFiles(g wire.Grant) []disk.File {
	fb := g.Plan.FirstBoot
	// Older versions read only the first of the two names.
	meta := "instance-id: " + quote(instanceID(g)) + "\n" +
		"hostname: " + quote(fb.Hostname) + "\n" +
		"local-hostname: " + quote(fb.Hostname) + "\n"
	files := []disk.File{{Name: "meta-data", Data: []byte(meta)}}
	if wire.FormatOf(fb.UserData) != wire.FormatNone {
		files = append(files, disk.File{Name: "user-data", Data: []byte(fb.FilledUserData())})
	}
	return files
}
