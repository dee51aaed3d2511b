package answers

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

var (
	comment = lazyregexp.New(`(?m)(^|[ \t])#.*$|(?s:<!--.*?-->)`)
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
		`^[ \t]*chpasswd:[^:]*(expire:[^:]*)?(list|users):`, // cloud-init
		`<user_password>[^<!*]`,                             // AutoYaST
	}, "|"))
)

// HasLogin reports whether the templates contain an SSH public key or a usable password, outside comments.
func HasLogin(templates []string) bool {
	return slices.ContainsFunc(templates, func(text string) bool {
		return login.MatchString(locked.ReplaceAllString(comment.ReplaceAllString(text, ""), ""))
	})
}

// HasKey reports whether the templates contain the data of an authorized_keys line, outside comments.
func HasKey(templates []string, key string) bool {
	fields := keyFields(key)
	return fields != nil && slices.ContainsFunc(templates, func(text string) bool {
		return strings.Contains(comment.ReplaceAllString(text, ""), fields[len(fields)-1])
	})
}
