package types

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// Who describes the caller.
type Who struct {
	Name string      `json:"name" doc:"Empty if not signed in"`
	Role people.Role `json:"role" enum:"viewer,holder,operator,admin" doc:"Empty if not signed in"`
	// Account says whether there is a password to change.
	Account bool           `json:"account" doc:"A person with an account, and not a login link, a token or the node's own socket"`
	Holders []fleet.Holder `json:"holders,omitempty" doc:"The person and the groups whose machines the caller may use"`
	Setup   bool           `json:"setup" doc:"No accounts exist yet; the setup code creates the first"`

	Provider string `json:"provider,omitempty" doc:"The host of the identity provider, if one is set up"`
	BySSO    bool   `json:"by_sso,omitempty" doc:"The account is the identity provider's, and has no password here"`
	LocalOff bool   `json:"local_off,omitempty" doc:"Passwords are switched off"`

	Offline   bool `json:"offline,omitempty" doc:"The node is disconnected. Sessions of accounts have the role viewer until it has quorum again"`
	Emergency bool `json:"emergency,omitempty" doc:"With offline: the caller may use power, consoles and the rescue system at this site"`
}

// SignIn is the body of POST /session: a name with its password, or the code of a
// login link.
type SignIn struct {
	Name     string `json:"name,omitempty" maxLength:"64"`
	Password string `json:"password,omitempty" maxLength:"1024"`
	Code     string `json:"code,omitempty" maxLength:"64" doc:"The code of a login link, instead of name and password"`
	Verifier string `json:"verifier,omitempty" maxLength:"128" doc:"With a code from POST /sso/finish: the secret that its challenge was made from"`
}

// SetUp is the body of POST /setup.
type SetUp struct {
	Code     string `json:"code" maxLength:"64" doc:"Printed by lpmos up or lpmos setup-code"`
	Name     string `json:"name" maxLength:"64" doc:"Name of the first administrator"`
	Password string `json:"password" maxLength:"1024"`
}

// NewPassword is the body of POST /me/password.
type NewPassword struct {
	Old string `json:"old" maxLength:"1024"`
	New string `json:"new" maxLength:"1024"`
}

// LinkFor is the body of POST /login-links.
type LinkFor struct {
	User string `json:"user,omitempty" maxLength:"64" doc:"The user to sign in as; by default an administrator without an account"`
}

// SignInCode is a code that works once.
type SignInCode struct {
	Code      string    `json:"code"`
	ExpiresAt time.Time `json:"expires_at"`
}
