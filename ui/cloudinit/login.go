package cloudinit

import (
	"errors"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/ui/cloudinit/internal/pyyaml"
)

// CheckKey refuses a line that sshd would not read as a public key. The error never quotes the line,
// which may be part of a private key.
func CheckKey(line string) error {
	key, _, options, _, err := ssh.ParseAuthorizedKey([]byte(line))
	switch {
	case err == nil && slices.ContainsFunc(options, isStrayWord):
		return errors.New("the text before the key type is not a valid sshd option, so sshd would ignore the key: remove that text")
	case err == nil && slices.Contains(strings.Fields(line), key.Type()):
		return nil
	case strings.Contains(line, "PRIVATE KEY") || strings.HasPrefix(line, "PuTTY-User-Key-File"):
		return errors.New("this is a private key: keep it secret, and use the public key from the .pub file")
	case slices.Contains(strings.Fields(line), "ssh-dss"):
		return errors.New("this is a DSA key, which sshd has refused by default since OpenSSH 7.0: remove it, or replace it with an Ed25519 key")
	case strings.Contains(line, "BEGIN SSH2 PUBLIC KEY"):
		return errors.New("this key is not in OpenSSH format; convert it with: ssh-keygen -i -f FILE")
	}
	return errors.New("invalid or incomplete SSH public key: use the full line from a file such as ~/.ssh/id_ed25519.pub")
}

// keyOption matches the form of every option of authorized_keys: a word, perhaps with a quoted value.
var keyOption = lazyregexp.New(`^[A-Za-z][A-Za-z0-9-]*(=".*")?$`)

func isStrayWord(option string) bool { return !keyOption.MatchString(option) }

// WithoutDash takes a key out of the list of YAML that it was copied from.
func WithoutDash(line string) string {
	key, listed := strings.CutPrefix(line, "- ")
	if !listed {
		return line
	}
	if item, err := pyyaml.Parse(key); err == nil && strings.ContainsAny(key[:min(1, len(key))], `"'`) {
		return pyyaml.Scalar(item)
	}
	return strings.TrimSpace(key)
}

var (
	// idle matches comments, and keys whose value is empty.
	idle = lazyregexp.New(`(?m)(^|\s)#.*|\w+: *(\[ *\]|""|''|null\b)`)
	// credential matches how cloud-configs, scripts and Ignition set a key or a password.
	credential = lazyregexp.New(`\b(ssh[-_]authorized[-_]keys|authorized_keys|ssh[-_]import[-_]id|TrustedUserCAKeys|` +
		`password|(ch|hashed[-_]|plain[-_]text[-_])passwd|sshAuthorizedKeys|passwordHash)\b|[\s{]passwd\b`)
)

// MayGiveLogin reports whether user data seems to set a key or a password, or includes text that cannot
// be seen from here. Scripts can do so in any way, so it goes by words.
// What cloud-init discards does not count, such as a template that requires one of the missing variables.
func MayGiveLogin(userData string, missing ...string) bool {
	m := merge(userData, missing...)
	searched := map[*pyyaml.Node]bool{}
	for key, values := range m.values {
		for _, value := range values {
			if hasCredential(pyyaml.Entry{Key: key, Value: value}, searched) {
				return true
			}
		}
	}
	return m.unseen != "" || slices.ContainsFunc(m.texts, mentionsCredential)
}

func mentionsCredential(text string) bool {
	return credential.MatchString(idle.ReplaceAllString(text, ""))
}

func (m *merged) noteText(text string) { m.texts = append(m.texts, text) }

// hasCredential searches a key and its value. searched holds earlier results, since aliases repeat values.
func hasCredential(e pyyaml.Entry, searched map[*pyyaml.Node]bool) bool {
	n := e.Value
	if holdsNothing(n) || (n.Kind == pyyaml.IsText && n.Text == "") {
		return false
	}
	found, done := searched[n]
	if !done {
		found = mentionsCredential(" "+pyyaml.Scalar(n)) ||
			slices.ContainsFunc(n.Entries, func(inner pyyaml.Entry) bool { return hasCredential(inner, searched) }) ||
			slices.ContainsFunc(n.Items, func(item *pyyaml.Node) bool { return hasCredential(pyyaml.Entry{Value: item}, searched) })
		searched[n] = found
	}
	return found || credential.MatchString(" "+e.Key)
}
