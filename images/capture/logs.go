package capture

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// logRule leaves out the contents of logs. Directories, links and an empty file stay, because a service's account often
// cannot create them.
var logRule = &rule{text: "/var/log/*", reason: reasonTemporary, pattern: split("/var/log/*")}

// Log is a file that the image gets empty.
type Log struct {
	Name     exactPath
	UID, GID int
	Mode     fs.FileMode
}

var rotatedLog = lazyregexp.New(`\.(\d+|gz|xz|bz2|zst|old)$|-\d{8}$`)

// findLogs lists the current logs among the source's files in tree.
func findLogs(s *Session, tree string, files *filter) (logs []Log, err error) {
	script := fmt.Sprintf(`test ! -d %s || find %[1]s -ignore_readdir_race -type f -printf '%%U %%G %%m /var/log/%%P\0'`, quote(tree+"/var/log"))
	err = s.records(script, func(record string) error {
		var l Log
		if _, err := fmt.Sscanf(record, "%d %d %o", &l.UID, &l.GID, &l.Mode); err != nil {
			return fmt.Errorf("unexpected output from find: %.100q", record)
		}
		_, name, _ := strings.Cut(record, " /")
		l.Name = exactPath("/" + name)
		if files.leavesOut(string(l.Name), false) == logRule && !rotatedLog.MatchString(name) {
			logs = append(logs, l)
		}
		return nil
	})
	return logs, err
}

func (p *Plan) createLogs(root *os.Root) error {
	for _, l := range p.Logs {
		name := "." + string(l.Name)
		err := root.WriteFile(name, nil, 0o600)
		if err == nil {
			err = errors.Join(root.Chown(name, l.UID, l.GID), root.Chmod(name, l.Mode.Perm()))
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // its directory may be gone since the review
			return fmt.Errorf("cannot create the empty log %.300q: %w", l.Name, err)
		}
	}
	return nil
}
