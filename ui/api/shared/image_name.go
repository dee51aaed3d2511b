package shared

import (
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

var (
	// plainEndings are the extensions of raw disks and their compression.
	plainEndings = []string{".gz", ".xz", ".zst", ".raw", ".img"}
	// otherEndings are those of disk formats, archives and other ways to pack a file.
	otherEndings = []string{".qcow2", ".qcow", ".vmdk", ".vhd", ".vhdx", ".vdi", ".bz2", ".zstd", ".tar", ".tgz", ".txz", ".tbz", ".tbz2", ".tzst", ".zip", ".lz4", ".ova"}

	notInNames = lazyregexp.New(`[^a-z0-9._-]+`)
)

// ImageName makes a name for an image out of the path or the address of its file:
// "rocky-9-genericcloud-base.latest.x86_64" for
// Rocky-9-GenericCloud-Base.latest.x86_64.qcow2. It is empty if nothing is left.
func ImageName(from string) string {
	file := FileOf(from)
	// Scripts rely on these names, so a name that is already valid keeps its .bin.
	name := trimEndings(file, plainEndings)
	if plain.ValidName(name) && !slices.Contains(otherEndings, path.Ext(name)) {
		return name
	}
	name = trimEndings(strings.ToLower(file), slices.Concat(plainEndings, otherEndings, []string{".bin"}))
	name = strings.TrimLeft(notInNames.ReplaceAllString(name, "-"), "._-")
	return strings.TrimRight(name[:min(len(name), 64)], "._-")
}

// FileOf returns the last element of a path or URL.
func FileOf(from string) string {
	if u, err := url.Parse(from); err == nil && u.Host != "" {
		from = u.Path
	}
	return path.Base(from)
}

func trimEndings(name string, endings []string) string {
	for slices.Contains(endings, path.Ext(name)) {
		name = strings.TrimSuffix(name, path.Ext(name))
	}
	return name
}
