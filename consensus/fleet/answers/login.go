package answers

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

var (
	// locked matches the kickstart commands that disable the password that they set.
	locked = lazyregexp.New(`(?m)^[ \t]*(rootpw|user)[ \t](.*[ \t])?--lock\b.*$`)
	login  = lazyregexp.New(`(?m)` + strings.Join([]string{
		`\b(ssh|ecdsa|sk)-[a-z0-9@.-]+[ \t]+AAAA`,
		`(^|[^!*])\$(1|2[abxy]|5|6|7|g?y)\$[\w./=,$-]+\$[\w./]+`,                         // a crypt(3) hash
		`^[ \t]*rootpw([ \t]+--[a-z-]+)*[ \t]+["']?[^\s"'!*-]`,                           // kickstart and ESXi
		`^[ \t]*user[ \t].*--password[= ]["']?[^\s"'!*]`,                                 // kickstart
		`passwd/(root|user)-password(-crypted)?([ \t]+(password|string)[ \t]+|=)[^\s!*]`, // preseed
		`\b(root[-_]password([-_]hashed)?|(plain_text_|hashed_)?passwd|password)["']?[ \t]*[:=][ \t]+["']?[^\s"'!*]`,
		`\broot[-_]password([-_]hashed)?=["']?[^\s"'!*]`,
		`<user_password>[^<!*]`, // AutoYaST
	}, "|"))
	// loginMarkers has a part of every match of login. Few lines have one, and searching the others would be most of
	// the cost of a plan.
	loginMarkers = []string{"AAAA", "$", "rootpw", "passw"}
	chpasswd     = lazyregexp.New(`(?m)^[ \t]*chpasswd:[^:]*(expire:[^:]*)?(list|users):`) // cloud-init, on several lines
)

// HasLogin reports whether the templates contain an SSH public key or a usable password, outside comments.
func HasLogin(templates []string) bool {
	return slices.ContainsFunc(templates, func(text string) bool {
		text = withoutComments(text)
		for line := range strings.Lines(text) {
			hasMarker := slices.ContainsFunc(loginMarkers, func(marker string) bool { return strings.Contains(line, marker) })
			if hasMarker && !locked.MatchString(line) && login.MatchString(line) {
				return true
			}
		}
		return strings.Contains(text, "chpasswd:") && chpasswd.MatchString(locked.ReplaceAllString(text, ""))
	})
}

// HasKey reports whether the templates contain the data of an authorized_keys line, outside comments.
func HasKey(templates []string, key string) bool {
	fields := keyFields(key)
	return fields != nil && slices.ContainsFunc(templates, func(text string) bool {
		return strings.Contains(withoutComments(text), fields[len(fields)-1])
	})
}

// withoutComments removes XML comments, and everything from a # that starts a word to the end of its line.
func withoutComments(text string) string {
	kept := make([]byte, 0, len(text))
	lastXMLEnd := strings.LastIndex(text, "-->")
	for i := 0; i < len(text); {
		rest, startsLine := text[i:], i == 0 || text[i-1] == '\n'
		switch {
		case startsLine && rest[0] == '#', strings.HasPrefix(rest, " #"), strings.HasPrefix(rest, "\t#"):
			comment, _, _ := strings.Cut(rest, "\n")
			i += len(comment)
		case strings.HasPrefix(rest, "<!--") && i+len("<!--") <= lastXMLEnd:
			comment, _, _ := strings.Cut(rest[len("<!--"):], "-->")
			i += len("<!--") + len(comment) + len("-->")
		default:
			kept = append(kept, rest[0])
			i++
		}
	}
	return string(kept)
}
