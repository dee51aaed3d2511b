package examine

import (
	"errors"
	"fmt"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// reservedTrees are needed before fstab is read, or are mounted by other means.
var reservedTrees = []string{"/bin", "/boot", "/dev", "/efi", "/etc", "/lib", "/lib32", "/lib64", "/proc", "/run",
	"/sbin", "/sys", "/usr"}

var plainPath = lazyregexp.New(`^/[\w./-]{0,99}$`)

// CheckMountPoint says why a clean path cannot be a further partition of a prepared image.
func CheckMountPoint(dir string) error {
	switch {
	case !plainPath.MatchString(dir):
		return errors.New("the path must be absolute, with up to 100 letters, digits, slashes, dots, dashes and underscores")
	case dir == "/":
		return errors.New("/ is already a separate partition; set its size with --root-size")
	case Within(dir, "/usr/local"):
		return nil
	}
	for _, tree := range reservedTrees {
		if Within(dir, tree) {
			return fmt.Errorf("%s is needed early during boot and cannot be a separate partition; choose a path such as /var/log", tree)
		}
	}
	return nil
}

// Within reports whether a clean path is tree or lies below it.
func Within(dir, tree string) bool {
	return dir == tree || strings.HasPrefix(dir, strings.TrimSuffix(tree, "/")+"/")
}
