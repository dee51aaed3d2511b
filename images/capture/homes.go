package capture

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/lpmos/lpmos/images/examine"
)

// account is a line of /etc/passwd.
type account struct {
	name, home string
	uid, gid   int
	isPerson   bool // which root is not
}

// parseAccounts reads the fields 1, 3, 4, 6 and 7 of each line. People's accounts start at firstUID.
func parseAccounts(text string, firstUID int) (accounts []account) {
	for line := range strings.Lines(text) {
		f := strings.Split(strings.TrimSpace(line), ":")
		if len(f) != 5 {
			continue
		}
		uid, uidErr := strconv.Atoi(f[1])
		gid, gidErr := strconv.Atoi(f[2])
		if uidErr != nil || gidErr != nil { // a line for NIS
			continue
		}
		hasShell := !slices.Contains([]string{"nologin", "false"}, path.Base(f[4]))
		accounts = append(accounts, account{name: f[0], uid: uid, gid: gid, home: f[3], isPerson: hasShell && isPersonalUID(uid, firstUID)})
	}
	return accounts
}

// isPersonalUID excludes the range of nobody, of systemd's dynamic users, and of Debian's fixed service accounts.
func isPersonalUID(uid, firstUID int) bool { return uid >= firstUID && (uid < 61184 || uid > 65535) }

// Home is a directory whose hidden entries are private, because programs keep their tokens there.
type Home struct {
	Name     exactPath // as people know it
	Dir      exactPath // where its files are, behind any links and bind mounts
	UID, GID int       // of its account; UID is noAccount if there is none
}

const noAccount = -1

// links has the targets of the source's symbolic links. realpath could stall on a network filesystem.
type links struct {
	targets map[string]string
	storage *storage
}

func readLinks(s *Session, tree string, st *storage) (links, error) {
	l := links{targets: map[string]string{}, storage: st}
	name := ""
	script := "find " + quote(tree) + ` -ignore_readdir_race -maxdepth 6 -type l -printf '/%P\0%l\0'`
	return l, s.records(script, func(record string) error {
		if name == "" {
			name = record
		} else {
			l.targets[name] = record
			name = ""
		}
		return nil
	})
}

// resolve returns the path under which a file is copied.
func (l links) resolve(name string) string {
	const maxLinks = 40 // as in the kernel
	resolved, rest := "/", split(name)
	for followed := 0; len(rest) > 0; {
		next := l.storage.originalOf(path.Join(resolved, rest[0]))
		rest = rest[1:]
		target, isLink := l.targets[next]
		if !isLink || followed == maxLinks {
			resolved = next
			continue
		}
		followed++
		rest = append(split(target), rest...)
		if path.IsAbs(target) {
			resolved = "/"
		}
	}
	return resolved
}

// homesScript prints the entries of the current directory, and the shell's files two levels further down. Those show
// the homes of a domain, such as /home/SCHOOL/anna.
const homesScript = `find . -ignore_readdir_race -mindepth 1 -maxdepth 1 ! -type f -printf '%P\0'
find . -ignore_readdir_race -mindepth 3 -maxdepth 3 \( -name .profile -o -name .bashrc \) -printf '%P\0'`

// listHomes returns the homes of root and of people, and the directories in /home. tree has the source's files.
func listHomes(s *Session, tree string, accounts []account, l links) (homes []Home, err error) {
	add := func(name string, uid, gid int) {
		dir := l.resolve(name)
		holdsOS := slices.ContainsFunc(essentialPaths, func(essential string) bool { return examine.Within(essential, dir) })
		if path.IsAbs(name) && !holdsOS {
			homes = append(homes, Home{Name: exactPath(path.Clean(name)), Dir: exactPath(dir), UID: uid, GID: gid})
		}
	}
	for _, a := range accounts {
		if a.uid == 0 || a.isPerson || examine.Within(a.home, "/home") {
			add(a.home, a.uid, a.gid)
		}
	}
	ofAccounts := slices.Clone(homes)
	add("/root", 0, 0)
	enter := "cd " + quote(tree+l.resolve("/home")) + " || exit 0\n"
	err = s.records(enter+homesScript, func(record string) error {
		names := split(record)
		if len(names) == 0 {
			return fmt.Errorf("unexpected output from find: %.100q", record)
		}
		top := "/home/" + names[0]
		switch {
		case len(names) == 1:
			add(top, noAccount, noAccount)
		case len(names) == 3 && !slices.ContainsFunc(ofAccounts, func(h Home) bool { return string(h.Dir) == l.resolve(top) }):
			add(top+"/"+names[1], noAccount, noAccount)
		}
		return nil
	})
	return homes, err
}

// homeRules leave out the hidden entries and the snap directory of one home.
type homeRules struct {
	home         Home
	hidden, snap *rule
}

func newHomeRules(h Home) homeRules {
	dir := string(h.Dir)
	return homeRules{home: h, hidden: &rule{text: dir + "/.*", reason: reasonHome}, snap: &rule{text: dir + "/snap", reason: reasonHome}}
}

// ruleFor returns the rule that matches an entry of the home, or nil.
func (h homeRules) ruleFor(entry string) *rule {
	switch {
	case strings.HasPrefix(entry, "."):
		return h.hidden
	case entry == "snap":
		return h.snap
	}
	return nil
}

// resetHomes returns the homes that lose something.
func (v *survey) resetHomes() (homes []Home) {
	for _, dir := range slices.Sorted(maps.Keys(v.filter.homes)) {
		if h := v.filter.homes[dir]; len(v.leftOut[h.hidden])+len(v.leftOut[h.snap]) > 0 {
			homes = append(homes, h.home)
		}
	}
	return homes
}

// refillHomes copies from /etc/skel what the homes have lost, as useradd would.
func (p *Plan) refillHomes(root *os.Root) error {
	files := newFilter(p.Selection)
	for _, h := range p.ResetHomes {
		info, err := root.Lstat("." + string(h.Dir))
		if err == nil {
			if owner, ok := info.Sys().(*syscall.Stat_t); ok && h.UID == noAccount {
				h.UID, h.GID = int(owner.Uid), int(owner.Gid)
			}
			err = h.refill(root, files, string(p.Skeleton), string(h.Dir))
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // there may be no /etc/skel
			return fmt.Errorf("cannot copy /etc/skel to %.300q: %w", h.Dir, err)
		}
	}
	return nil
}

// refill copies those entries of the directory from that the home's rules keep out of the directory to.
func (h Home) refill(root *os.Root, files *filter, from, to string) error {
	dir, err := root.Open("." + from)
	if err != nil {
		return err
	}
	entries, err := dir.Readdir(0)
	if err := errors.Join(err, dir.Close()); err != nil {
		return err
	}
	for _, entry := range entries {
		source, target := from+"/"+entry.Name(), to+"/"+entry.Name()
		if r := files.leavesOut(target, false); r == nil || r.reason != reasonHome {
			continue
		}
		existing, err := root.Lstat("." + target) // it leads to something that is kept
		if err != nil {
			err = h.create(root, "."+source, "."+target, entry.Mode())
		} else if !existing.IsDir() {
			continue
		}
		if err == nil && entry.IsDir() {
			err = h.refill(root, files, source, target)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// create copies a file, a link, or a directory without its entries, and gives it to the home's owner.
func (h Home) create(root *os.Root, source, target string, mode fs.FileMode) (err error) {
	switch mode.Type() {
	case fs.ModeDir:
		err = root.Mkdir(target, mode.Perm())
	case fs.ModeSymlink:
		var link string
		if link, err = root.Readlink(source); err == nil {
			err = root.Symlink(link, target)
		}
	case 0:
		var content []byte
		if content, err = root.ReadFile(source); err == nil {
			err = root.WriteFile(target, content, mode.Perm())
		}
	default:
		return nil
	}
	if err != nil {
		return err
	}
	return root.Lchown(target, h.UID, h.GID)
}
