package answers

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// keyFormats say how each key is written, and what separates the keys. TOML's list ends in a comma, so that more
// keys can follow.
var keyFormats = map[string]struct{ each, separator, all string }{
	"":           {"%s", "\n", "%s"},
	"kickstart":  {"%s", "\n", kickstartKeys},
	"cloud-init": {`"%s"`, ", ", "ssh_authorized_keys: [%s]"}, // cloud-init refuses an empty list
	"printf":     {`%s\n`, "", "%s"},
	"toml":       {`"%s",`, " ", "%s"},
}

// kickstartKeys is a section, because pykickstart warns about a second sshkey command for the same user.
const kickstartKeys = `%%post --erroronfail
umask 077
mkdir -p /root/.ssh
cat >>/root/.ssh/authorized_keys <<'END'
%s
END
restorecon -R /root/.ssh || true
%%end`

// Keys returns the value of {{keys:FORMAT}} for lines of an authorized_keys file. It is empty without keys.
func Keys(format string, keys []string) (string, error) {
	style, known := keyFormats[format]
	if !known {
		return "", Check("keys:" + format)
	}
	keys, err := SafeKeys(keys)
	if err != nil || len(keys) == 0 {
		return "", err
	}
	for i, key := range keys {
		keys[i] = fmt.Sprintf(style.each, key)
	}
	return fmt.Sprintf(style.all, strings.Join(keys, style.separator)), nil
}

// keyLine matches a key without its comment, if its options are safe in every format.
var keyLine = lazyregexp.New(`^([a-zA-Z][a-zA-Z0-9,-]* )?(ssh|ecdsa|sk)-[a-z0-9@.-]+ [A-Za-z0-9+/=]+$`)

// SafeKeys returns lines of an authorized_keys file without their comments, for files that installers and shells
// read. Options with quotes are an error: they restrict the key, so they cannot be left out.
func SafeKeys(lines []string) ([]string, error) {
	var keys []string
	for _, line := range lines {
		key := strings.Join(keyFields(line), " ")
		if strings.ContainsAny(line, "\r\n") || !keyLine.MatchString(key) {
			return nil, fmt.Errorf("%s is not a valid authorized_keys line, or has options that are unsafe in an "+
				"answer file; use the line from the key's .pub file", plain.Quote(plain.Clip(line, 60)))
		}
		keys = append(keys, key)
	}
	return keys, nil
}

// keyFields returns the fields of a line up to the key's data, or nil if it has no key.
func keyFields(line string) []string {
	fields := strings.Fields(line)
	at := slices.IndexFunc(fields, func(field string) bool {
		family, _, _ := strings.Cut(field, "-")
		return family == "ssh" || family == "ecdsa" || family == "sk"
	})
	if at < 0 || at+2 > len(fields) {
		return nil
	}
	return fields[:at+2]
}
