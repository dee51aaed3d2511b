package inspect

import (
	"errors"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/rootfs"
)

const maxAccountFile = 1 << 20

// LacksLogin reports whether the image is known to have neither a password nor an authorized key. It is false for an
// OS that cannot be read, and for any OS but Linux.
func LacksLogin(r io.ReaderAt, size int64, sector int) bool {
	t, err := disk.ReadTable(r, size, sector)
	if err != nil || len(t.Partitions) > maxPartitions {
		return false
	}
	l := &inspector{r: r, table: t, facts: &wire.ImageFacts{}, budget: rootfs.Budget{R: r}, filesystems: map[int]superblock{}}
	for i, p := range t.Partitions {
		if l.at(i, p) != nil {
			return false
		}
	}
	l.mounts()
	return len(l.systems) == 1 && !mayHaveLogin(l.system, l.fstab)
}

// sshdKeySource matches the settings with which sshd finds keys outside the usual files.
var sshdKeySource = lazyregexp.New(`(?im)^\s*(AuthorizedKeysCommand|TrustedUserCAKeys|AuthorizedKeysFile)[\s=]+(.*)`)

func mayHaveLogin(root fileTree, fstab []fstabEntry) bool {
	var isUnreadable bool
	read := func(path string) string {
		text, err := root.ReadFile(path, maxAccountFile)
		isUnreadable = isUnreadable || len(text) == maxAccountFile || (err != nil && !errors.Is(err, fs.ErrNotExist))
		return string(text)
	}
	passwd := read("etc/passwd")
	if hasPassword(passwd) || hasPassword(read("etc/shadow")) || hasKey(read("etc/dropbear/authorized_keys")) {
		return true
	}
	keyFiles := []string{".ssh/authorized_keys", ".ssh/authorized_keys2"}
	sshd := read("etc/ssh/sshd_config")
	for _, name := range namesIn(root, "etc/ssh/sshd_config.d", ".conf") {
		sshd += "\n" + read("etc/ssh/sshd_config.d/"+name)
	}
	isUnusual := func(file string) bool { return file != "none" && !slices.Contains(keyFiles, file) }
	for _, setting := range sshdKeySource.FindAllStringSubmatch(sshd, -1) {
		if slices.ContainsFunc(strings.Fields(setting[2]), isUnusual) {
			return true
		}
	}
	for _, home := range loginHomes(passwd) {
		isMountedOver := func(e fstabEntry) bool { return len(e.path) > 1 && strings.HasPrefix(home+"/", e.path+"/") }
		hasKeyIn := func(file string) bool { return hasKey(read(home + "/" + file)) }
		if slices.ContainsFunc(fstab, isMountedOver) || slices.ContainsFunc(keyFiles, hasKeyIn) {
			return true
		}
	}
	return isUnreadable
}

// hasPassword reads passwd(5) or shadow(5). An empty password counts, since it works on the console.
func hasPassword(accounts string) bool {
	for line := range strings.Lines(accounts) {
		fields := strings.Split(line, ":")
		if len(fields) > 2 && fields[1] != "x" && strings.IndexAny(fields[1], "!*") != 0 {
			return true
		}
	}
	return false
}

// loginHomes returns the home directories of root and of the accounts that have a shell.
func loginHomes(passwd string) []string {
	homes := []string{"/root"}
	for line := range strings.Lines(passwd) {
		fields := strings.Split(strings.TrimSpace(line), ":")
		if len(fields) == 7 && strings.HasSuffix(fields[6], "sh") {
			homes = append(homes, fields[5])
		}
	}
	return homes
}

func hasKey(authorizedKeys string) bool {
	for line := range strings.Lines(authorizedKeys) {
		line = strings.TrimSpace(line)
		if line != "" && line[0] != '#' {
			return true
		}
	}
	return false
}
