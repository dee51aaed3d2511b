package api

import (
	"net/http"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// checkImageEncryption refuses an imported image if its name could lead to an unencrypted install that nobody expects.
func checkImageEncryption(st *fleet.State, img fleet.Image, allowUnencrypted bool) error {
	if allowUnencrypted || wire.AsksForEncryption(img.Facts) || !encrypts(st, img.Name) {
		return nil
	}
	if st.Image(img.Name) != nil {
		return types.NewProblem(http.StatusConflict, "image "+img.Name+" was not replaced: it encrypts the OS disk, "+
			"and the new image does not; import it under another name, or confirm with --allow-unencrypted")
	}
	for _, p := range st.Presets() {
		if p.Image == img.Name { // an image with exactly this name would take precedence
			return types.NewProblem(http.StatusConflict, "image "+img.Name+" was not imported: preset "+p.Name+
				" uses this name for an image that encrypts the OS disk, and the new image does not; "+
				"give the preset the full name of its image, or confirm with --allow-unencrypted")
		}
	}
	return nil
}

// checkImageDeletion keeps an encrypting image that a preset uses. A plain image could take its name unnoticed.
func checkImageDeletion(st *fleet.State, name string) error {
	for _, p := range st.Presets() {
		if slices.Contains(encryptingImages(st, p.Image), name) {
			return types.NewProblem(http.StatusConflict, "image "+name+" was not deleted: preset "+p.Name+
				" uses it to encrypt the OS disk; give the preset another image first")
		}
	}
	return nil
}

// presetLosesEncryption reports whether a preset's encrypting image would give way to a plain one.
func (s *Server) presetLosesEncryption(name, image string) (loses bool) {
	s.cfg.Cluster.View(func(st *fleet.State) {
		old := st.Preset(name)
		loses = old != nil && encrypts(st, old.Image) && !encrypts(st, image)
	})
	return loses
}

func encrypts(st *fleet.State, image string) bool { return len(encryptingImages(st, image)) > 0 }

// encryptingImages returns the full names of the encrypting images that a name may mean. A preset can store a short
// name, such as debian-13 for debian-13-luks.
func encryptingImages(st *fleet.State, image string) (names []string) {
	if image == "" {
		return nil
	}
	for _, img := range imagesMeantIn(st, image) {
		if wire.AsksForEncryption(img.Facts) {
			names = append(names, img.Name)
		}
	}
	return names
}
