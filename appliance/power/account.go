package power

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// NewAccount returns the user and the sealed password of the account that a machine's agent is to create.
func (c *Controller) NewAccount(m *fleet.Machine) (user string, password people.Secret) {
	user = c.accountName(m)
	// Some BMCs allow one new password a day, and this agent may know the last one anyway. No other agent is
	// given it, since one of the two might be an impostor.
	if last := m.BMCAccount; last != nil && last.Session == m.SessionHash && m.RunsAgent() {
		if _, err := c.Unseal(last.Password); err == nil {
			return user, last.Password
		}
	}
	return user, c.Seal(newPassword())
}

// Unseal undoes Seal.
func (c *Controller) Unseal(password people.Secret) (string, error) {
	sealed, _ := base64.StdEncoding.DecodeString(string(password)) // Open notices any damage
	plain, err := c.Secret.Open(purpose, sealed)
	return string(plain), err
}

// accountName is a name that only this cluster can work out, so an account that has it was made by this
// cluster. It stays the same if the machine is forgotten or a backup is restored, so there is never a second
// account. It has letters and digits only, for OpenBMC.
func (c *Controller) accountName(m *fleet.Machine) string {
	id := cmp.Or(m.IDs.UUID, m.IDs.Serial)
	if id == "" && len(m.IDs.MACs) > 0 {
		id = m.IDs.MACs[0]
	}
	mac := hmac.New(sha256.New, c.Secret[:])
	_, _ = mac.Write([]byte("lpmos bmc account\n" + id)) // never fails
	return fmt.Sprintf("lpmos%x", mac.Sum(nil)[:4])
}

// Some BMCs cut a password at 16 bytes without a word, some want four kinds of characters, and each refuses
// other punctuation.
const (
	passwordLength = 16

	lowerCase   = "abcdefghijklmnopqrstuvwxyz"
	upperCase   = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
	digits      = "0123456789"
	punctuation = "_"
)

// runs are what Lenovo and OpenBMC take for a pattern.
var runs = []string{lowerCase, "01234567890", "qwertyuiop", "asdfghjkl", "zxcvbnm"}

func newPassword() string {
	const alphabet = lowerCase + upperCase + digits + punctuation + punctuation // 64, so that each is as likely
	for {
		password := make([]byte, passwordLength)
		_, _ = rand.Read(password) // never fails
		for i, b := range password {
			password[i] = alphabet[int(b)%len(alphabet)]
		}
		if hasEveryKind(string(password)) && !hasPattern(string(password)) {
			return string(password)
		}
	}
}

func hasEveryKind(password string) bool {
	for _, kind := range []string{lowerCase, upperCase, digits, punctuation} {
		if !strings.ContainsAny(password, kind) {
			return false
		}
	}
	return true
}

// hasPattern reports whether a character is followed by itself, or by its neighbour in a run.
func hasPattern(password string) bool {
	password = strings.ToLower(password)
	for i := 1; i < len(password); i++ {
		a, b := password[i-1:i], password[i:i+1]
		if a == b {
			return true
		}
		for _, run := range runs {
			if strings.Contains(run, a+b) || strings.Contains(run, b+a) {
				return true
			}
		}
	}
	return false
}
