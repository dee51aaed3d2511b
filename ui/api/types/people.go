package types

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// User describes a user account. It does not include the password hash.
type User struct {
	ID        string      `json:"id"`
	Name      string      `json:"name"`
	Role      people.Role `json:"role" enum:"viewer,holder,operator,admin"`
	Disabled  bool        `json:"disabled"`
	CreatedAt time.Time   `json:"created_at"`
	ChangedAt time.Time   `json:"changed_at"`
	Sessions  int         `json:"sessions" doc:"Number of open sessions"`

	Suspended bool            `json:"suspended,omitempty" doc:"Whether access is suspended, because the identity provider has not recently confirmed the user or local accounts are disabled"`
	SSO       *UserAtProvider `json:"sso,omitempty" doc:"SSO details. Omitted for a local account"`
	TiedTo    string          `json:"tied_to,omitempty" doc:"Name of the linked SSO user, or the user ID if that user was removed"`
}

// UserAtProvider is who a user is at the identity provider.
type UserAtProvider struct {
	Issuer     string    `json:"issuer"`
	Subject    string    `json:"subject"`
	Groups     []string  `json:"groups,omitempty" doc:"The user's groups that grant a role"`
	AccessEnds time.Time `json:"access_ends,omitzero" doc:"When access expires unless the identity provider confirms the user again. Omitted if access was revoked"`
	Rechecked  bool      `json:"rechecked" doc:"Whether the identity provider issued a refresh token, so that access can be renewed without signing in"`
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
	Disabled *bool   `json:"disabled,omitempty" doc:"Disabling a user immediately revokes their sessions on all nodes"`
	Password *string `json:"password,omitempty" maxLength:"1024" doc:"New password. Changing it revokes all of the user's sessions"`
}

// APIToken is a program's credential. Its key is shown only when it is created.
type APIToken struct {
	ID        string      `json:"id"`
	Name      string      `json:"name"`
	Role      people.Role `json:"role" enum:"viewer,holder,operator,admin"`
	By        string      `json:"by" doc:"User who created the token"`
	User      string      `json:"user" doc:"Token owner. Deleting the owner also deletes the token. Empty if the token was created on the node's host"`
	CreatedAt time.Time   `json:"created_at"`
	ExpiresAt time.Time   `json:"expires_at"`
	Suspended bool        `json:"suspended,omitempty" doc:"Whether the token is rejected because its owner is suspended"`
	Expired   bool        `json:"expired,omitempty"`
}

// APITokenList is every valid API token, by name.
type APITokenList struct {
	Tokens []APIToken `json:"tokens"`
}

// Session is one browser or command line that somebody has signed in at.
type Session struct {
	ID        string      `json:"id"`
	User      string      `json:"user" doc:"Name of the signed-in user, or the word local if the session came from a login link without an account"`
	Role      people.Role `json:"role" enum:"viewer,holder,operator,admin"`
	From      string      `json:"from" doc:"IP address that the user signed in from"`
	Own       bool        `json:"own" doc:"Whether this is the caller's current session"`
	CreatedAt time.Time   `json:"created_at"`
	SeenAt    time.Time   `json:"seen_at" doc:"Time of last activity, accurate to about five minutes"`
	ExpiresAt time.Time   `json:"expires_at" doc:"Session expiry time. Idle sessions expire sooner"`
}

// SessionList is every valid session.
type SessionList struct {
	Sessions []Session `json:"sessions"`
}

// NewAPIToken is the body of POST /tokens.
type NewAPIToken struct {
	Name string `json:"name" maxLength:"64"`
	Role string `json:"role" enum:"viewer,holder,operator,admin"`
	Days int    `json:"days,omitempty" minimum:"1" maximum:"366" doc:"Days until the token expires. Defaults to 90"`
}

// CreatedAPIToken is a token with its key, which is shown this once.
type CreatedAPIToken struct {
	APIToken
	Key string `json:"key" doc:"The API token's secret, returned only once. Send it in the header Authorization: Bearer KEY"`
}
