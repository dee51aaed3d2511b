package api

import "github.com/lpmos/lpmos/agent/wire"

// mirrorText says whether an image can be installed on a mirror. It is empty if nobody has looked.
func mirrorText(f *wire.ImageFacts) string {
	switch {
	case f == nil:
		return ""
	case f.MirrorReady:
		return "ready"
	case f.Config == wire.ConfigCoreOS:
		return "ready: the system makes it at its first boot"
	case f.Config == wire.ConfigFlatcar:
		return "not possible: Flatcar starts from one disk only"
	case f.Config.Talos():
		return "not from an image: Talos has to install itself on it, with a profile"
	case f.NoMirror != "":
		return "not ready: " + f.NoMirror
	}
	return ""
}
