package agents

import (
	"net/url"
	"strings"

	"golang.org/x/crypto/ssh"
)

// maxHostKey is enough for RSA with 8,192 bits.
const maxHostKey = 2048

// HostKeysIn returns the SSH host keys in a first-boot report. It parses and re-encodes each key, so that no other text
// can reach a known_hosts file. cloud-init sends "N/A" for a key type that the OS lacks.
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
