package install

import (
	"errors"
	"io/fs"
	"os"

	"github.com/lpmos/lpmos/agent/ignition"
	"github.com/lpmos/lpmos/agent/mount"
)

// writeIgnition returns the files that it has written to the partition from which Ignition reads.
func (in *installer) writeIgnition(root *os.Root) ([]mount.File, error) {
	setup := ignition.Setup{FirstBoot: in.plan.FirstBoot, BootMAC: in.BootMAC, Homes: homes(in.Grant),
		Storage: in.Grant.Plan.Storage, SeedStart: uint64(in.table.seedOff),
		HostKey: in.hostKey.private, PublicHostKey: in.hostKey.public}
	if in.table.ESP != nil {
		for i, esp := range in.esps() {
			setup.ESPs[i] = esp.Unique
		}
	}
	builtIn, err := root.ReadFile(ignition.Path(setup.System))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	files := setup.Files(string(builtIn))
	return files, mount.Write(root, files)
}
