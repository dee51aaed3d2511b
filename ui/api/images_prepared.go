package api

import (
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// withoutPreparedCopies keeps the results of install --prepare from making a short or omitted image name ambiguous.
func withoutPreparedCopies(all []*fleet.Image) []*fleet.Image {
	return slices.DeleteFunc(slices.Clone(all), func(img *fleet.Image) bool {
		isSource := func(other *fleet.Image) bool { return settings.IsCopyOf(img.Name, other.Name) }
		return settings.CopyFlags(img.Name) != nil && slices.ContainsFunc(all, isSource)
	})
}

// sourceImage returns the name of the stored image that a prepared copy was made from, or else the name itself.
func sourceImage(st *fleet.State, name string) string {
	if settings.CopyFlags(name) == nil {
		return name
	}
	for _, img := range st.Images() {
		if settings.IsCopyOf(name, img.Name) {
			return img.Name
		}
	}
	return name
}

// outdatedCopy returns a message if the source of a prepared copy has been replaced, and else "".
func outdatedCopy(st *fleet.State, name string) string {
	source := st.Image(sourceImage(st, name))
	if source == nil || !settings.IsOutdatedCopy(name, source.Name, source.Digest) {
		return ""
	}
	return "image " + name + " was prepared from an older build of " + source.Name + "; reinstall with --prepare to use the current build"
}
