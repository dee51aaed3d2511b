package answers

import (
	"path"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// This file decides which of a profile's answer files its installer reads. A file that it may or may not read counts
// as unread, because the review must not promise what only that file says.

// File is the template of an answer file.
type File struct{ Name, Text string }

// Boot is how a profile starts its installer.
type Boot struct {
	// Start is the template of the kernel arguments or the iPXE script.
	Start string
	// ISOs are the ISO images among its initramfs files. The node adds all answer files to them.
	ISOs []string
	// Values are the variables that are known for the machine. They are nil without a machine, and then a URL
	// that depends on one leads to every file that it could name.
	Values map[string]string
}

var (
	// answerURL matches the URL of an answer file, whose name may have variables, or that of their directory.
	answerURL = lazyregexp.New(`\{\{\s*answers\s*\}\}/?((?:[\w.-]|\{\{[^{}\n]*\}\})*)`)
	variable  = lazyregexp.New(`\{\{[^{}\n]*\}\}`)
	// firstBootOnISO matches the setting of answer.toml that makes Proxmox run the file proxmox-first-boot.
	firstBootOnISO = lazyregexp.New(`(?m)^[^#\n]*source *= *["']from-iso`)
)

// inDirectory are the files that cloud-init and AutoYaST request when they are given a directory.
var inDirectory = []string{"user-data", "meta-data", "vendor-data", "network-config", "default"}

// Read returns the names of the files that the installer reads, directly or through one another.
func (b Boot) Read(files []File) []string {
	isProxmox := slices.Contains(b.ISOs, "proxmox.iso")
	var names []string
	for _, f := range files {
		if len(b.ISOs) > 0 && (!isProxmox || b.proxmoxReads(f.Name, files)) {
			names = append(names, f.Name)
		}
	}
	follow := func(text string, isAnswer bool) {
		for _, name := range b.referredTo(WithoutCommentLines(text), isAnswer, files) {
			if !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	follow(b.Start, false)
	for next := 0; next < len(names); next++ {
		follow(textOf(files, names[next]), true)
	}
	return names
}

func (b Boot) proxmoxReads(name string, files []File) bool {
	isAutomatic := strings.Contains(b.Start, "proxmox-start-auto-installer") || strings.Contains(b.Start, "proxauto")
	switch name {
	case "answer.toml", "auto-installer-mode.toml":
		return isAutomatic
	case "proxmox-first-boot":
		return isAutomatic && RunsProxmoxFirstBoot(textOf(files, "answer.toml"))
	}
	return false
}

// RunsProxmoxFirstBoot reports whether an answer.toml makes the installed OS run the file proxmox-first-boot.
func RunsProxmoxFirstBoot(answer string) bool { return firstBootOnISO.MatchString(answer) }

func textOf(files []File, name string) string {
	at := slices.IndexFunc(files, func(f File) bool { return f.Name == name })
	if at < 0 {
		return ""
	}
	return files[at].Text
}

// referredTo returns the files that a template leads to. Only an answer file can include another by a relative name.
func (b Boot) referredTo(text string, isAnswer bool, files []File) (names []string) {
	hasDirectory := false
	for _, url := range URLs(text) {
		hasDirectory = hasDirectory || url == ""
		names = append(names, b.matching(url, files)...)
	}
	// Elsewhere, a path such as /tmp/ks.cfg is a file of the installer's own.
	mayBePath := hasDirectory || len(b.ISOs) > 0
	for _, f := range files {
		isDefault := hasDirectory && (len(files) == 1 || slices.Contains(inDirectory, f.Name))
		isNamed := (isAnswer || hasDirectory) && hasName(text, f.Name, mayBePath)
		if isDefault || isNamed {
			names = append(names, f.Name)
		}
	}
	return names
}

// URLs returns what follows each {{answers}} in a template: a file's name, which may have variables, or "".
func URLs(text string) (names []string) {
	for _, match := range answerURL.FindAllStringSubmatch(text, -1) {
		names = append(names, match[1])
	}
	return names
}

func (b Boot) matching(url string, files []File) (names []string) {
	pattern := variable.ReplaceAllStringFunc(url, func(braces string) string {
		value, isKnown := b.Values[strings.Trim(braces, "{ \t}")]
		if !isKnown {
			return "*"
		}
		return value
	})
	for _, f := range files {
		matches, _ := path.Match(pattern, f.Name) // a malformed pattern names no file
		if matches {
			names = append(names, f.Name)
		}
	}
	if len(names) > 1 && b.Values != nil {
		return nil
	}
	return names
}

// hasName reports whether the text has a file's name as a word.
func hasName(text, name string, mayBePath bool) bool {
	isInName := func(r rune) bool { return r < 0x80 && strings.ContainsRune(nameCharacters, r) }
	isSeparator := func(r rune) bool { return !isInName(r) && (mayBePath || r != '/') }
	for word := range strings.FieldsFuncSeq(text, isSeparator) {
		if strings.TrimPrefix(word, "./") == name {
			return true
		}
	}
	return false
}

const nameCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

// WithoutCommentLines drops the lines that answer files and iPXE scripts ignore.
func WithoutCommentLines(text string) string {
	var kept strings.Builder
	for line := range strings.Lines(text) {
		start := strings.TrimLeft(line, " \t")
		if !strings.HasPrefix(start, "#") || strings.HasPrefix(start, "#include") {
			kept.WriteString(line)
		}
	}
	return kept.String()
}
