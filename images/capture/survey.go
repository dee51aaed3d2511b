package capture

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"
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
	keys        []string // files that look like private keys

	skipped   string   // the latest directory that is left out, with a slash
	unmatched []string // of --exclude
}

// treeScript mounts the copied filesystems a second time, read-only and without other mounts below them. So not even
// an access time changes, and no network filesystem can stall the copy.
func treeScript(st *storage) string {
	script := "mount -n -t tmpfs -o mode=700 lpmos " + scratchDir + "; mkdir " + treeDir + "\n"
	for _, m := range st.copied {
		script += fmt.Sprintf("mount -n --bind %s %s; mount -n -o remount,bind,ro %[2]s\n", quote(m.dir), quote(treeDir+m.dir))
	}
	return script + "cd " + treeDir + "\n"
}

// listScript prints the type, blocks, size, link count and path of each file.
const listScript = `find . -ignore_readdir_race -printf '%y %b %s %n /%P\0'`

// keyScript searches the small files that are unlikely to be from a package.
const keyScript = `cd ` + treeDir + `
find etc home opt root srv usr/local var -path var/lib/dpkg -prune -o -type f -size -32 -exec grep -lZsF 'PRIVATE KEY-----' {} + || true`

var keyExtensions = []string{".p12", ".pfx", ".jks", ".ppk", ".keytab", ".kdbx"}

func newSurvey(st *storage, selection Selection) *survey {
	return &survey{filter: newFilter(selection), storage: st, byMount: map[string]int64{}, byFolder: map[string]int64{},
		leftOut: map[*rule][]string{}, unmatched: slices.Clone(selection.Exclude)}
}

func takeSurvey(s *Session, st *storage, selection Selection) (*survey, error) {
	v := newSurvey(st, selection)
	err := s.stream(treeScript(st)+listScript, func(r io.Reader) error { return eachRecord(r, v.add) })
	if err != nil {
		return nil, err
	}
	// A typing error must not put private files into an image.
	if len(v.unmatched) > 0 {
		return nil, fmt.Errorf("--exclude %s matches nothing on the OS disk; check the path, which must not lead through a link", v.unmatched[0])
	}
	if unused := slices.Index(v.filter.kept, false); unused >= 0 {
		return nil, fmt.Errorf("--keep %s names nothing that can be kept and would be left out; see the list with --dry-run", selection.Keep[unused])
	}
	err = s.stream(keyScript, func(r io.Reader) error {
		return eachRecord(r, func(name string) error {
			if v.filter.leavesOut("/"+name, false) == nil && v.filter.editorOf("/"+name) == nil {
				v.keys = append(v.keys, "/"+name)
			}
			return nil
		})
	})
	return v, err
}

// eachRecord reads records that end with a NUL.
func eachRecord(r io.Reader, use func(string) error) error {
	records := bufio.NewReaderSize(r, 64<<10)
	for {
		record, err := records.ReadSlice(0)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = use(string(record[:len(record)-1]))
		}
		if err != nil {
			return err
		}
	}
}

// add takes a record of listScript. Directories come before their files.
func (v *survey) add(record string) error {
	f := strings.SplitN(record, " ", 5)
	if len(f) != 5 || !path.IsAbs(f[4]) {
		return fmt.Errorf("unexpected output from find: %.100q", record)
	}
	name := f[4]
	isDir := f[0] == "d"
	v.unmatched = slices.DeleteFunc(v.unmatched, func(text string) bool { return split(text).covers(split(name)) })
	if v.skipped != "" && strings.HasPrefix(name, v.skipped) {
		return nil
	}
	if r := v.filter.leavesOut(name, isDir); r != nil {
		v.leftOut[r] = append(v.leftOut[r], name)
		v.skipped = name + "/"
		return nil
	}
	base := path.Base(name)
	switch {
	case isDir && (base == ".fscrypt" || base == ".ecryptfs") && strings.Count(name, "/") <= 2:
		return fmt.Errorf("%s shows that the OS disk has encrypted directories; --exclude those and %[1]s, or %s", name, useEncrypt)
	case base == "authorized_keys":
		v.authorized = append(v.authorized, name)
	case slices.Contains(keyExtensions, path.Ext(base)) && !strings.HasPrefix(name, "/usr/"):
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
