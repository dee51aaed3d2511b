package agents

import (
	"net/url"
	"strings"

	"golang.org/x/crypto/ssh"
)

// maxHostKey is enough for RSA with 8,192 bits.
const maxHostKey = 2048

// HostKeysIn returns the keys of a first boot's report. They are written anew, so that nothing but a key reaches a
// known_hosts file. cloud-init sends "N/A" for one that the system lacks.
func HostKeysIn(form url.Values) (keys []string) {
	for _, kind := range []string{"ed25519", "ecdsa", "rsa"} {
		text := form.Get("pub_key_" + kind)
		if len(text) > maxHostKey {
			continue
		}
		key, _, _, _, err := ssh.ParseAuthorizedKey([]byte(text))
		_, isCertificate := key.(*ssh.Certificate)
		if err == nil && !isCertificate && strings.Contains(key.Type(), kind) {
			keys = append(keys, strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key))))
		}
	}
	return keys
}
