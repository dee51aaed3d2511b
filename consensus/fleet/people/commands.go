package people

import "time"

// Commands about users and their credentials.
type (
	// PutUser creates a user. The first is an admin. The result is a *User.
	PutUser struct {
		ID           string // u- and 16 hex digits
		Name         string
		Role         Role
		PasswordHash Secret // PHC text, or empty
		By           string
	}

	// ChangeUser sets the fields that are not nil. Any change ends the user's sessions. The result is a
	// *User.
	ChangeUser struct {
		ID           string
		Role         *Role   `json:",omitempty"`
		PasswordHash *Secret `json:",omitempty"`
		Disabled     *bool   `json:",omitempty"`
		By           string
	}

	// DeleteUser deletes a user, with sessions, tokens and login links.
	DeleteUser struct{ ID, By string }

	// CreateSession is a sign-in whose password was right. The result is a *Session.
	CreateSession struct {
		SecretHash Secret
		UserID     string
		From       string
		ExpiresAt  time.Time // at most SessionLife from now; zero means that
		// Checked is HashSecret of the hash that the password was compared with, since the password may
		// change during the slow comparison. Empty skips the check.
		Checked Secret `json:",omitempty"`
	}

	// TouchSession says that a session is in use. The result is a *Session.
	TouchSession struct{ SecretHash Secret }

	// EndSession ends a session, named by hash or id. It is not an error if it has already ended.
	EndSession struct {
		SecretHash Secret `json:",omitempty"`
		ID         string `json:",omitempty"`
		By         string
	}

	// CreateAPIToken creates a token for a program. The result is an *APIToken.
	CreateAPIToken struct {
		ID         string
		Name       string
		SecretHash Secret
		Role       Role
		UserID     string `json:",omitempty"` // the owner, if any
		ExpiresAt  time.Time
		By         string
	}

	// DeleteAPIToken ends a token.
	DeleteAPIToken struct{ ID, By string }

	// CreateCode creates a code that can be used once. A setup code is made only while
	// there is no user. The result is a *OneUseCode.
	CreateCode struct {
		ID         string
		Kind       string
		SecretHash Secret
		UserID     string `json:",omitempty"` // of a login; empty: for no user
		Role       Role   `json:",omitempty"` // of a login for no user
		ExpiresAt  time.Time
		By         string
	}

	// RedeemSetup uses a setup code to make the first user, an admin. However many
	// try, one succeeds. The result is a *User.
	RedeemSetup struct {
		SecretHash Secret
		User       PutUser
	}

	// RedeemLogin uses a login link, which determines the session's user. The result is a *Session.
	RedeemLogin struct {
		SecretHash Secret
		Session    CreateSession
	}

	// NoteFailedLogins records the failed sign-ins since the last such command, at most once a minute
	// per name.
	NoteFailedLogins struct{ Items []FailedLogins }

	// FailedLogins are those with one name.
	FailedLogins struct {
		Name  string
		From  string // the last
		Count int
	}
)
