package settings

// Kind is what a task does to its disks. It follows from the settings, and is not stored.
type Kind int

// The kinds.
const (
	KindImage     Kind = iota // the agent writes an image
	KindErase                 // the agent only erases
	KindInstaller             // a profile's installer writes the OS
)

// Kind returns what a task with these settings does.
func (set Settings) Kind() Kind {
	switch {
	case set.OnlyErases():
		return KindErase
	case set.Profile != "":
		return KindInstaller
	}
	return KindImage
}
