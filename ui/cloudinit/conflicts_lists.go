package cloudinit

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/ui/cloudinit/internal/pyyaml"
)

// keyedList is a list whose items each define one named thing, so that only one item for a name can take effect.
type keyedList struct {
	noun  string
	names func(item *pyyaml.Node) []string
	// clash reports whether one of two items with the same name is lost.
	clash func(c comparison, earlier, later *pyyaml.Node) bool
}

var keyedLists = map[string]keyedList{
	"users":                {"user", accountName, comparison.differ},
	"chpasswd.users":       {"user", accountName, comparison.differ},
	"write_files":          {"file", filePath, comparison.overwrites},
	"mounts":               {"mount point", mountPoint, comparison.differ},
	"fs_setup":             {"filesystem", formattedDevice, comparison.differ},
	"apt.primary":          {"primary mirror", architectures, comparison.mirrorsDiffer},
	"apt.security":         {"security mirror", architectures, comparison.mirrorsDiffer},
	"wireguard.interfaces": {"WireGuard interface", namedBy("name"), comparison.differ},
	"zypper.repos":         {"repository", namedBy("id"), comparison.differ},
}

// items compares the items of two lists that cloud-init joins.
func (c comparison) items(keys []string, earlier, later []*pyyaml.Node) *Conflict {
	list, isKeyed := keyedLists[strings.Join(keys, ".")]
	if !isKeyed {
		return nil
	}
	defined := map[string][]*pyyaml.Node{}
	for _, item := range earlier {
		for _, name := range c.namesOf(list, item) {
			defined[name] = append(defined[name], item)
		}
	}
	for _, item := range later {
		for _, name := range c.namesOf(list, item) {
			other := c.firstClash(list, defined[name], item)
			if other == nil {
				continue
			}
			found := c.conflict(keys, other.At, item.At, "with different settings")
			found.noun, found.name = list.noun, name
			mayExcludeEachOther := c.earlier.part.isConditional(other.At.Line) && c.later.part.isConditional(item.At.Line)
			if !mayExcludeEachOther {
				return found
			}
			c.all.record(found.warning())
		}
	}
	return nil
}

func (c comparison) namesOf(list keyedList, item *pyyaml.Node) (names []string) {
	for _, name := range list.names(item) {
		if name != "" {
			names = append(names, c.all.withExpressions(name))
		}
	}
	return names
}

func (c comparison) firstClash(list keyedList, earlier []*pyyaml.Node, item *pyyaml.Node) *pyyaml.Node {
	for _, other := range earlier {
		c.all.compared += 1 + pyyaml.Size(item)
		if c.all.compared > mostCompared {
			return nil
		}
		if list.clash(c, other, item) {
			return other
		}
	}
	return nil
}

// differ takes equal expressions of templates for equal values.
func (c comparison) differ(a, b *pyyaml.Node) bool {
	return !isSameBy(a, b, func(n *pyyaml.Node) string { return c.all.withExpressions(n.Read) })
}

func (c comparison) differIn(a, b *pyyaml.Node, keys ...string) bool {
	return slices.ContainsFunc(keys, func(key string) bool { return c.differ(field(a, key), field(b, key)) })
}

func (c comparison) mirrorsDiffer(a, b *pyyaml.Node) bool {
	return c.differIn(a, b, "uri", "search", "search_dns", "key", "keyid", "keyserver")
}

// overwrites follows the order in which cloud-init writes files: deferred ones come last.
func (c comparison) overwrites(first, second *pyyaml.Node) bool {
	if isTrue(field(first, "defer")) && !isTrue(field(second, "defer")) {
		first, second = second, first
	}
	switch {
	case isTrue(field(second, "append")):
		return false
	case c.fileMode(first) != c.fileMode(second), c.fileOwner(first) != c.fileOwner(second):
		return true
	}
	return c.differIn(first, second, "content", "source")
}

// fileMode returns the permissions as a decimal number, which is how YAML reads an unquoted 0644.
func (c comparison) fileMode(file *pyyaml.Node) string {
	mode := field(file, "permissions")
	if pyyaml.KindOf(mode) == pyyaml.IsText && !isString(mode) {
		return mode.Read
	}
	number, err := strconv.ParseUint(cmp.Or(pyyaml.Scalar(mode), "644"), 8, 32)
	if err != nil {
		return c.all.text(mode)
	}
	return strconv.FormatUint(number, 10)
}

func (c comparison) fileOwner(file *pyyaml.Node) string {
	return strings.TrimSuffix(cmp.Or(c.all.text(field(file, "owner")), "root"), ":root")
}

func namedBy(key string) func(*pyyaml.Node) []string {
	return func(item *pyyaml.Node) []string { return []string{pyyaml.Scalar(field(item, key))} }
}

func accountName(user *pyyaml.Node) []string {
	return []string{cmp.Or(pyyaml.Scalar(user), pyyaml.Scalar(field(user, "name")))}
}

func filePath(file *pyyaml.Node) []string {
	name := pyyaml.Scalar(field(file, "path"))
	if name == "" {
		return nil
	}
	return []string{path.Clean(name)}
}

// mountPoint is empty for swap, and for an entry that removes a mount.
func mountPoint(mount *pyyaml.Node) []string {
	fields := pyyaml.Items(mount)
	if len(fields) < 2 || !strings.HasPrefix(pyyaml.Scalar(fields[1]), "/") {
		return nil
	}
	return []string{path.Clean(fields[1].Text)}
}

// formattedDevice is empty if cloud-init chooses the partition.
func formattedDevice(filesystem *pyyaml.Node) []string {
	device := pyyaml.Scalar(field(filesystem, "device"))
	switch partition := strings.ToLower(pyyaml.Scalar(field(filesystem, "partition"))); {
	case device == "", partition == "auto", partition == "any":
		return nil
	case partition == "", partition == "none":
		return []string{device}
	default:
		return []string{device + "." + partition} // cloud-init's own notation
	}
}

func architectures(mirror *pyyaml.Node) (names []string) {
	for _, item := range pyyaml.Items(field(mirror, "arches")) {
		names = append(names, pyyaml.Scalar(item))
	}
	return names
}
