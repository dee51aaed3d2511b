package install

import (
	"encoding/base64"
	"fmt"
	"path"

	"github.com/lpmos/lpmos/agent/storage"
	"github.com/lpmos/lpmos/agent/wire"
)

// storageHook installs lpmos-disks, once, and waits at every boot until it has mounted the data sets, so
// that the modules of cloud-init find them. The mark is made only when the files are on the disk.
func storageHook(plan wire.Storage, homes []string) string {
	files := ""
	for _, f := range storage.Files(plan, homes, "") {
		files += fmt.Sprintf("put %s %s %o %s\n", path.Dir(f.Path), f.Path, f.Mode, base64.StdEncoding.EncodeToString([]byte(f.Data)))
	}
	return `#cloud-boothook
#!/bin/sh
# Installs lpmos-disks, which mounts the data disks and tells LPMOS of a lost disk.
set -e
installed=/var/lib/cloud/instance/lpmos-disks-installed
put() {
  [ -d "$1" ] || mkdir -p -m 755 "$1"
  (umask 077 && printf %s "$4" | base64 -d >"$2")
  chmod "$3" "$2"
  ! command -v restorecon >/dev/null || restorecon "$2" || true
}
if [ ! -e $installed ]; then
` + files + `systemctl --quiet --no-reload enable ` + storage.MountUnit + ` ` + storage.ReportUnit + `
sync
: >$installed
systemctl --no-block start ` + storage.MountUnit + ` ` + storage.ReportUnit + `
fi
systemctl start ` + storage.MountUnit + `
`
}
