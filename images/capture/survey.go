package capture

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/images/examine"
)

// The source's private tmpfs, and the tree of the copied filesystems in it.
const (
	scratchDir = "/dev/shm"
	treeDir    = scratchDir + "/root"
)

// survey is what a walk through the source's files has found.
type survey struct {
	filter  *filter
	storage *storage

	files       int64
	streamBytes int64
	byMount     map[string]int64 // bytes on disk
	byFolder    map[string]int64
	leftOut     map[*rule][]string // only the top of each tree
	edited      []string
	authorized  []string // the authorized_keys that are kept
	keys        []string // files that are copied, although they may be secret

	privateLinks  []string
	hardLinks     map[string][]string // the copied names of each file that has several, by device and inode
	privateInodes map[string]bool     // those that also have a name which is excluded or secret

	skipped   string // the latest directory that is left out, with a slash
	skippedBy *rule
	unmatched []string // of --exclude
}

// treeScript mounts the copied filesystems a second time, read-only and without other mounts below them. So not even
// an access time changes, and no network filesystem can stall the copy.
func treeScript(st *storage) string {
	script := "mount -n -t tmpfs -o mode=700 lpmos " + scratchDir + "; mkdir " + treeDir + "\n"
	for _, m := range st.copied {
		script += fmt.Sprintf("mount -n --bind %s %s; mount -n -o remount,bind,ro %[2]s\n", quote(m.dir), quote(treeDir+m.dir))
	}
	return script
}

// listScript prints the type, blocks, size, link count, device and inode, and path of each file.
const listScript = `find . -ignore_readdir_race -printf '%y %b %s %n %D:%i /%P\0'`

func isPackaged(name string) bool {
	return examine.Within(name, "/usr") && !examine.Within(name, "/usr/local")
}

func newSurvey(st *storage, selection Selection) *survey {
	return &survey{filter: newFilter(selection), storage: st, byMount: map[string]int64{}, byFolder: map[string]int64{},
		leftOut: map[*rule][]string{}, unmatched: slices.Clone(selection.Exclude),
		hardLinks: map[string][]string{}, privateInodes: map[string]bool{}}
}

func takeSurvey(s *Session, tree string, st *storage, selection Selection) (*survey, error) {
	v := newSurvey(st, selection)
	if err := s.records("cd "+quote(tree)+"; "+listScript, v.add); err != nil {
		return nil, err
	}
	// A typing error must not put private files into an image.
	if len(v.unmatched) > 0 {
		return nil, fmt.Errorf("--exclude %s matches nothing on the OS disk; check the path, which must not lead through a link", v.unmatched[0])
	}
	if unused := slices.Index(v.filter.kept, false); unused >= 0 {
		return nil, fmt.Errorf("--keep %s names nothing that can be kept and would be left out; see the list with --dry-run, "+
			"and name each home, key or other secret itself, not a directory above it", selection.Keep[unused])
	}
	return v, v.checkExcluded(s)
}

// checkExcluded refuses an --exclude that leaves out only a link or a bind mount, and not the files behind it.
// The review names what is copied from behind other such private paths.
func (v *survey) checkExcluded(s *Session) error {
	targets := map[string]string{}
	for _, link := range v.privateLinks {
		target, err := s.output("realpath -eqz " + quote(link) + " || true")
		if err != nil {
			return err
		}
		targets[link] = strings.TrimSuffix(target, "\x00") // empty if the link is broken
	}
	for r, names := range v.leftOut {
		if !r.isPrivate() {
			continue
		}
		for _, name := range names {
			original := v.storage.originalOf(cmp.Or(targets[name], name))
			if original == name || !v.copiesUnpackaged(original) {
				continue
			}
			if r.reason == reasonExcluded {
				return fmt.Errorf("--exclude %s: %q only leads to %q, which would still be copied; exclude that path too", r.text, name, original)
			}
			v.keys = append(v.keys, original)
		}
	}
	for dir, original := range v.storage.binds {
		if v.filter.leavesOut(dir, true).isPrivate() && v.copiesUnpackaged(original) {
			v.keys = append(v.keys, original)
		}
	}
	return nil
}

func (v *survey) copiesUnpackaged(name string) bool {
	return v.filter.leavesOut(name, false) == nil && !v.storage.covered[name] && !isPackaged(name)
}

// addKeys notes those of the keys that are copied.
func (v *survey) addKeys(names []string) {
	for _, name := range names {
		if v.filter.leavesOut(name, false) == nil {
			v.keys = append(v.keys, name)
		}
	}
}

// possibleSecrets includes the other names of files that are excluded or secret.
func (v *survey) possibleSecrets() []string {
	names := slices.Clone(v.keys)
	for inode := range v.privateInodes {
		names = append(names, v.hardLinks[inode]...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// add takes a record of listScript. Directories come before their files.
func (v *survey) add(record string) error {
	f := strings.SplitN(record, " ", 6)
	if len(f) != 6 || !path.IsAbs(f[5]) {
		return fmt.Errorf("unexpected output from find: %.100q", record)
	}
	inode, name := f[4], f[5]
	isDir := f[0] == "d"
	isHardLink := f[0] == "f" && f[3] != "1"
	v.unmatched = slices.DeleteFunc(v.unmatched, func(text string) bool { return split(text).covers(split(name)) })
	if r := v.leaveOut(name, f[0]); r != nil {
		if isHardLink && (r.isPrivate() || r.reason == reasonIdentity) {
			v.privateInodes[inode] = true
		}
		return nil
	}
	if isHardLink {
		v.hardLinks[inode] = append(v.hardLinks[inode], name)
	}
	base := path.Base(name)
	switch {
	case isDir && (base == ".fscrypt" || base == ".ecryptfs") && strings.Count(name, "/") <= 2:
		return fmt.Errorf("%s shows that the OS disk has encrypted directories; --exclude those and %[1]s, or %s", name, useEncrypt)
	case base == "authorized_keys":
		v.authorized = append(v.authorized, name)
	case v.filter.keys[name]: // --keep names it
		v.keys = append(v.keys, name)
	case f[0] == "f" && v.filter.editorOf(name) != nil:
		v.edited = append(v.edited, name)
	}
	blocks, blocksErr := strconv.ParseUint(f[1], 10, 40)
	length, lengthErr := strconv.ParseUint(f[2], 10, 63)
	links, linksErr := strconv.ParseUint(f[3], 10, 32)
	if err := errors.Join(blocksErr, lengthErr, linksErr); err != nil {
		return fmt.Errorf("unexpected output from find for %.100q: %w", name, err)
	}
	if isDir || links == 0 {
		links = 1
	}
	if f[0] == "f" {
		v.streamBytes += int64(min(length, blocks*512) / links)
	}
	bytes := int64(blocks * 512 / links)
	v.files++
	v.byMount[v.storage.mountOf(name)] += bytes
	v.byFolder[topFolder(name)] += bytes
	return nil
}

// leaveOut returns the rule that leaves a file out, or nil, and notes the top of each such tree. kind is find's letter.
func (v *survey) leaveOut(name, kind string) *rule {
	if v.skipped != "" && strings.HasPrefix(name, v.skipped) {
		return v.skippedBy
	}
	r := v.filter.leavesOutEntry(name, kind == "d", kind == "l")
	if r == nil {
		return nil
	}
	v.leftOut[r] = append(v.leftOut[r], name)
	v.skipped, v.skippedBy = name+"/", r
	if kind == "l" && r.isPrivate() {
		v.privateLinks = append(v.privateLinks, name)
	}
	return r
}

// topFolder returns the start of a path that a user might exclude, such as /home/teacher or /var/lib/docker.
func topFolder(name string) string {
	depth := 2
	if strings.HasPrefix(name, "/var/lib/") {
		depth = 3
	}
	names := split(name)
	return "/" + strings.Join(names[:min(depth, len(names))], "/")
}

func (v *survey) bytes() (total int64) {
	for _, n := range v.byMount {
		total += n
	}
	return total
}
