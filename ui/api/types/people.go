package types

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// User is a person with an account. The hash of the password is not part of it.
type User struct {
	ID        string      `json:"id"`
	Name      string      `json:"name"`
	Role      people.Role `json:"role" enum:"viewer,holder,operator,admin"`
	Disabled  bool        `json:"disabled"`
	CreatedAt time.Time   `json:"created_at"`
	ChangedAt time.Time   `json:"changed_at"`
	Sessions  int         `json:"sessions" doc:"Number of open sessions"`

	Suspended bool            `json:"suspended,omitempty" doc:"Has no access now: the identity provider has not confirmed the user lately, or local accounts are switched off"`
	SSO       *UserAtProvider `json:"sso,omitempty" doc:"Absent for a local account"`
	TiedTo    string          `json:"tied_to,omitempty" doc:"The user of the identity provider who is the same person: the name, or the id if that user was removed"`
}

// UserAtProvider is who a user is at the identity provider.
type UserAtProvider struct {
	Issuer     string    `json:"issuer"`
	Subject    string    `json:"subject"`
	Groups     []string  `json:"groups,omitempty" doc:"Those that give a role"`
	AccessEnds time.Time `json:"access_ends,omitzero" doc:"Unless the provider confirms the user again; absent if access was withdrawn"`
	Rechecked  bool      `json:"rechecked" doc:"The provider has given a refresh token, so it can be asked again without a sign-in"`
}

// UserList is every user, by name.
type UserList struct {
	Users []User `json:"users"`
}

// NewUser is the body of POST /users.
type NewUser struct {
	Name     string `json:"name" maxLength:"64"`
	Role     string `json:"role" enum:"viewer,holder,operator,admin"`
	Password string `json:"password" maxLength:"1024"`
}

// UserChange is the body of PATCH /users/{id}; absent fields are unchanged.
type UserChange struct {
	Role     *string `json:"role,omitempty" enum:"viewer,holder,operator,admin"`
	Disabled *bool   `json:"disabled,omitempty" doc:"Ends every session at once, on every node"`
	Password *string `json:"password,omitempty" maxLength:"1024" doc:"Ends every session, too"`
}

// APIToken is a program's credential. Its key is shown only when it is created.
type APIToken struct {
	ID        string      `json:"id"`
	Name      string      `json:"name"`
	Role      people.Role `json:"role" enum:"viewer,holder,operator,admin"`
	By        string      `json:"by" doc:"Who created it"`
	User      string      `json:"user" doc:"Its owner, with whose account it is deleted; empty if it was created on the node's host"`
	CreatedAt time.Time   `json:"created_at"`
	ExpiresAt time.Time   `json:"expires_at"`
	Suspended bool        `json:"suspended,omitempty" doc:"It is refused for as long as its owner is suspended"`
}

// APITokenList is every valid API token, by name.
type APITokenList struct {
	Tokens []APIToken `json:"tokens"`
}

// Session is one browser or command line that somebody has signed in at.
type Session struct {
	ID        string      `json:"id"`
	User      string      `json:"user" doc:"The user's name; local for a login link without an account"`
	Role      people.Role `json:"role" enum:"viewer,holder,operator,admin"`
	From      string      `json:"from" doc:"The address it was opened from"`
	Own       bool        `json:"own" doc:"Whether this request used it"`
	CreatedAt time.Time   `json:"created_at"`
	SeenAt    time.Time   `json:"seen_at" doc:"Accurate to about five minutes"`
	ExpiresAt time.Time   `json:"expires_at" doc:"It expires sooner if idle"`
}

// SessionList is every valid session.
type SessionList struct {
	Sessions []Session `json:"sessions"`
}

// NewAPIToken is the body of POST /tokens.
type NewAPIToken struct {
	Name string `json:"name" maxLength:"64"`
	Role string `json:"role" enum:"viewer,holder,operator,admin"`
	Days int    `json:"days,omitempty" minimum:"1" maximum:"366" doc:"Days until it expires; 90 by default"`
}

// CreatedAPIToken is a token with its key, which is shown this once.
type CreatedAPIToken struct {
	APIToken
	Key string `json:"key" doc:"Shown only once. Send it as Authorization: Bearer KEY"`
}
