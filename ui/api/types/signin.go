package types

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// Who describes the caller.
type Who struct {
	Name string      `json:"name" doc:"Username. Empty if not signed in"`
	Role people.Role `json:"role" enum:"viewer,holder,operator,admin" doc:"User role. Empty if not signed in"`
	// Account says whether there is a password to change.
	Account bool           `json:"account" doc:"Whether the caller is using a user account, rather than a login link, API token or the node's local socket"`
	Holders []fleet.Holder `json:"holders,omitempty" doc:"User and groups whose allocated machines the caller can use"`
	Setup   bool           `json:"setup" doc:"Whether initial setup is required. Use the setup code to create the first account"`

	TokenExpiresAt time.Time `json:"token_expires_at,omitzero" doc:"Expiry of the API token that was sent, even if it has passed"`

	Provider string `json:"provider,omitempty" doc:"Identity provider hostname, if SSO is configured"`
	BySSO    bool   `json:"by_sso,omitempty" doc:"Whether the account is managed by the identity provider and has no local password"`
	LocalOff bool   `json:"local_off,omitempty" doc:"Whether password sign-in is disabled"`

	Offline   bool `json:"offline,omitempty" doc:"Whether the node is disconnected. User sessions are limited to the viewer role until quorum is restored"`
	Emergency bool `json:"emergency,omitempty" doc:"Whether the caller can use power control, consoles and the rescue system at this site while it is offline"`
}

// SignIn is the body of POST /session: a name with its password, or the code of a
// login link.
type SignIn struct {
	Name     string `json:"name,omitempty" maxLength:"64"`
	Password string `json:"password,omitempty" maxLength:"1024"`
	Code     string `json:"code,omitempty" maxLength:"64" doc:"Login link code, used instead of name and password"`
	Verifier string `json:"verifier,omitempty" maxLength:"128" doc:"For an SSO sign-in from the CLI, the secret whose hash was sent to POST /sso/start as the challenge. Send it with the code from POST /sso/finish"`
}

// SetUp is the body of POST /setup.
type SetUp struct {
	Code     string `json:"code" maxLength:"64" doc:"Setup code printed by lpmos up or lpmos setup-code"`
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
