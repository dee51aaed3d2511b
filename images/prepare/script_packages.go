package prepare

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/lpmos/lpmos/images/examine"
)

// linkAddedRepositories starts a wrapper under --sources. That flag replaces the image's repositories, but those
// that the script adds still have to work.
const linkAddedRepositories = `for file in /%[1]s/*; do
	[ -e "$file" ] || rm -f "$file"
done
for file in /%[2]s/*; do
	[ ! -f "$file" ] || [ -e "/%[3]s/${file##*/}" ] || [ -e "/%[1]s/${file##*/}" ] || ln -s "$file" /%[1]s/
done
`

// sharePackageManager gives a script's package manager the sources, CAs and cache that our own calls use.
func sharePackageManager(c *chroot, sys *examine.System, o Options, manager packageManager) error {
	const replacedDir = "run/lpmos/replaced"
	var err error
	wrapper := "#!/bin/sh\n"
	if o.Sources != nil {
		wrapper += fmt.Sprintf(linkAddedRepositories, lentRepoDir, manager.repoDir, replacedDir)
		for _, name := range examine.Names(sys.Root.Files, manager.repoDir) {
			if name != "." && name != ".." {
				err = errors.Join(err, c.write(replacedDir+"/"+name, "", 0o644))
			}
		}
	}
	for _, program := range manager.programs {
		if sys.Has(program) {
			call := fmt.Sprintf("exec /usr/bin/%s %s \"$@\"\n", program, strings.Join(manager.scriptOptions, " "))
			err = errors.Join(err, c.write(shimDir+"/"+program, wrapper+call, 0o755))
		}
	}
	return err
}

// keepAddedRepositories copies into the image what commands such as "zypper addrepo" wrote next to --sources.
func keepAddedRepositories(c *chroot, manager packageManager) error {
	entries, _ := fs.ReadDir(c.files.FS(), lentRepoDir) // it exists only with --sources
	for _, e := range entries {
		name := lentRepoDir + "/" + e.Name()
		if !e.Type().IsRegular() || name == lentRepo {
			continue
		}
		content, err := c.files.ReadFile(name)
		if err == nil {
			err = c.write(manager.repoDir+"/"+e.Name(), string(content), 0o644)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
