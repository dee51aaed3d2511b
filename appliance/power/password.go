package power

import (
	"crypto/subtle"
	"encoding/base64"

	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// Matches reports whether stored is what Seal has made of this password.
func (c *Controller) Matches(stored people.Secret, password string) bool {
	sealed, _ := base64.StdEncoding.DecodeString(string(stored)) // Open notices any damage
	opened, err := c.Secret.Open(purpose, sealed)
	return err == nil && subtle.ConstantTimeCompare(opened, []byte(password)) == 1
}
