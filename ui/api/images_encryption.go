package api

import (
	"net/http"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// checkImageEncryption refuses an imported image if its name could lead to an unencrypted install that nobody expects.
func checkImageEncryption(st *fleet.State, img fleet.Image, allowUnencrypted bool) error {
	if wire.AsksForEncryption(img.Facts) {
		return st.CheckLevel(fleet.LevelVerified, "import an image that encrypts the OS disk")
	}
	old := st.Image(img.Name)
	if old == nil || !wire.AsksForEncryption(old.Facts) || allowUnencrypted {
		return nil
	}
	return types.NewProblem(http.StatusConflict, "image "+img.Name+" was not replaced: it encrypts the OS disk, "+
		"and the new image does not; import it under another name, or confirm with --allow-unencrypted")
}
