package fleet

import (
	"fmt"
	"strings"
)

// How templates and kernel lines of profiles were checked at level 0: see Level. What
// passes here means the same by the newer rules.

// checkTemplateLevel0 is checkTemplate of level 0.
func (p Profile) checkTemplateLevel0(field, text string) error {
	_, err := expandLevel0(text, func(name string) (string, bool) {
		if file, is := strings.CutPrefix(name, "file:"); is {
			return "x", p.file(file) != nil
		}
		if (name == "disk" || name == "disk_bytes") && !p.Erases {
			return "", false
		}
		return "x", variables[name] != "" && name != "disk_key" && name != "disk_id"
	})
	if err != nil {
		return invalid(field, "profile %s: %s: %v", p.Name, field, err)
	}
	return nil
}

// expandLevel0 treats every pair of braces as a variable.
func expandLevel0(text string, value func(name string) (string, bool)) (string, error) {
	var out strings.Builder
	for at := 0; ; {
		open := strings.Index(text[at:], "{{")
		if open < 0 {
			out.WriteString(text[at:])
			return out.String(), nil
		}
		out.WriteString(text[at : at+open])
		at += open
		end := strings.Index(text[at:], "}}")
		if end < 0 {
			return "", errTemplateLevel0(at, "{{ without }}")
		}
		name := strings.TrimSpace(text[at+2 : at+end])
		v, ok := value(name)
		if !ok {
			return "", errTemplateLevel0(at, "unknown variable {{%.40s}}; use name, mac, serial, uuid, address, node, answers, up, and, if it erases, disk and disk_bytes; file:NAME for one of its files", name)
		}
		out.WriteString(v)
		at += end + 2
	}
}

func errTemplateLevel0(at int, format string, args ...any) error {
	return fmt.Errorf("at byte %d: "+format, append([]any{at + 1}, args...)...)
}

// checkArgsLevel0 is the check of a kernel's command line at level 0.
func (p Profile) checkArgsLevel0() error {
	args, err := expandLevel0(p.Args, func(string) (string, bool) { return "x", true })
	if err != nil {
		return err
	}
	for i, r := range args {
		switch {
		case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9':
		case strings.ContainsRune(" .,:;_+-/=@%~", r):
		default:
			return invalid("args", "character %q at %d of the kernel's command line is not allowed", r, i+1)
		}
	}
	for _, word := range strings.Fields(args) {
		if key, _, _ := strings.Cut(word, "="); key == "initrd" || strings.HasPrefix(key, "lpmos.") {
			return invalid("args", "%q may not be set on the kernel's command line here", word)
		}
	}
	return nil
}
