package install

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"encoding/pem"
)

// hostKey is an SSH host key in OpenSSH's file formats. The zero value is no key.
type hostKey struct{ private, public string }

// newHostKey follows OpenSSH's PROTOCOL.key, for a key without a passphrase or a comment.
func newHostKey() hostKey {
	const keyType, blockSize = "ssh-ed25519", 8
	random := make([]byte, ed25519.SeedSize+4)
	_, _ = rand.Read(random) // never fails
	private, check := ed25519.NewKeyFromSeed(random[:ed25519.SeedSize]), string(random[ed25519.SeedSize:])
	public := sshStrings(keyType, string(private[ed25519.SeedSize:]))

	secret := check + check + public + sshStrings(string(private), "")
	for padding := byte(1); len(secret)%blockSize != 0; padding++ {
		secret += string([]byte{padding})
	}
	const oneKey = "\x00\x00\x00\x01"
	file := "openssh-key-v1\x00" + sshStrings("none", "none", "") + oneKey + sshStrings(public, secret)
	return hostKey{
		private: string(pem.EncodeToMemory(&pem.Block{Type: "OPENSSH PRIVATE KEY", Bytes: []byte(file)})),
		public:  keyType + " " + base64.StdEncoding.EncodeToString([]byte(public)),
	}
}

// sshStrings puts the length before each value (RFC 4251, section 5).
func sshStrings(values ...string) string {
	var b []byte
	for _, value := range values {
		b = append(binary.BigEndian.AppendUint32(b, uint32(len(value))), value...)
	}
	return string(b)
}

// keepHostKeys goes with hook, which deletes the image's keys in its place. cloud-init then generates the other key
// types as usual, which it would not do if the key came in its setting ssh_keys.
const keepHostKeys = "ssh_deletekeys: false\n"

// hook installs the key before sshd starts. Later boots leave the owner's changes alone.
func (k hostKey) hook() string {
	return `#cloud-boothook
#!/bin/sh
# Installs the SSH host key by which LPMOS recognizes this OS.
set -e
done=/var/lib/cloud/instance/lpmos-host-key
[ ! -e $done ] || exit 0
key=/etc/ssh/ssh_host_ed25519_key
rm -f /etc/ssh/ssh_host_*key*
mkdir -p /etc/ssh
umask 077
cat >$key <<'EOF'
` + k.private + `EOF
echo '` + k.public + `' >$key.pub
chmod 644 $key.pub
! command -v restorecon >/dev/null || restorecon $key $key.pub || true
sync
: >$done
`
}
