package people

import "fmt"

// Snapshots include the hashes that these types otherwise leave out of their JSON.
type (
	KeptUser struct {
		User
		PasswordHash Secret `json:"password_hash,omitempty"`
		RefreshToken Secret `json:"refresh_token,omitempty"`
	}
	KeptSession struct {
		Session
		SecretHash Secret `json:"secret_hash"`
	}
	KeptAPIToken struct {
		APIToken
		SecretHash Secret `json:"secret_hash"`
	}
	KeptCode struct {
		OneUseCode
		SecretHash Secret `json:"secret_hash"`
	}
)

// KeptUsers returns the users for a snapshot, by id.
func KeptUsers(d *Directory) []*KeptUser {
	return keepAll(d.users, func(v *User) *KeptUser { return &KeptUser{*v, v.PasswordHash, v.RefreshToken} })
}

// KeptSessions returns the sessions for a snapshot, by id.
func KeptSessions(d *Directory) []*KeptSession {
	return keepAll(d.sessions, func(v *Session) *KeptSession { return &KeptSession{*v, v.SecretHash} })
}

// KeptAPITokens returns the API tokens for a snapshot, by id.
func KeptAPITokens(d *Directory) []*KeptAPIToken {
	return keepAll(d.apiTokens, func(v *APIToken) *KeptAPIToken { return &KeptAPIToken{*v, v.SecretHash} })
}

// KeptCodes returns the codes for a snapshot, by id.
func KeptCodes(d *Directory) []*KeptCode {
	return keepAll(d.codes, func(v *OneUseCode) *KeptCode { return &KeptCode{*v, v.SecretHash} })
}

// KeptSSO returns the provider for a snapshot. It is nil if there has never been one.
func KeptSSO(d *Directory) *SSO { return d.sso }

func keepAll[T, Kept any](m map[string]*T, keep func(*T) *Kept) (all []*Kept) {
	for _, v := range inOrder(m) {
		all = append(all, keep(v))
	}
	return all
}

// Damage to these records could let someone in, so only what the rules could have created is
// accepted.

func RestoreUser(d *Directory, kept *KeptUser) error {
	u := &kept.User
	u.PasswordHash, u.RefreshToken = kept.PasswordHash, kept.RefreshToken
	if !ValidUserName(u.Name) || !u.Role.Valid() || !validPassword(u.PasswordHash) || d.UserByName(u.Name) != nil || len(d.users) == maxUsers {
		return fmt.Errorf("user %.40q has an invalid name, role or password, or appears twice", u.ID)
	}
	if u.Identity == nil && u.RefreshToken != "" || u.Identity != nil && u.ID != SubjectID(u.Identity.Issuer, u.Identity.Subject) {
		return fmt.Errorf("user %.40q does not match its subject at the identity provider", u.ID)
	}
	return restoreOnce("user", d.users, u.ID, u)
}

func RestoreSession(d *Directory, kept *KeptSession) error {
	v := &kept.Session
	v.SecretHash = kept.SecretHash
	if !v.SecretHash.isHash() || v.ID != SessionID(v.SecretHash) || !d.restoredHolder(v.UserID, v.Role) ||
		v.ExpiresAt.After(v.CreatedAt.Add(SessionLife)) || len(d.sessions) == MaxSessions {
		return fmt.Errorf("session %.40q has no owner or is malformed", v.ID)
	}
	return restoreOnce("session", d.sessions, v.ID, v)
}

func RestoreAPIToken(d *Directory, kept *KeptAPIToken) error {
	v := &kept.APIToken
	v.SecretHash = kept.SecretHash
	u := d.users[v.UserID]
	if !v.SecretHash.isHash() || d.secretInUse(v.SecretHash) || !v.Role.Valid() || v.UserID != "" && (u == nil || u.Disabled || !u.Role.AtLeast(v.Role)) ||
		v.ExpiresAt.After(v.CreatedAt.Add(maxTokenLife)) || len(d.apiTokens) == MaxAPITokens {
		return fmt.Errorf("API token %.40q exceeds its owner's permissions or is malformed", v.ID)
	}
	return restoreOnce("API token", d.apiTokens, v.ID, v)
}

func RestoreCode(d *Directory, kept *KeptCode) error {
	v := &kept.OneUseCode
	v.SecretHash = kept.SecretHash
	good := v.Kind == CodeLogin && d.restoredHolder(v.UserID, v.Role) ||
		v.Kind == CodeSetup && v.UserID == "" && v.Role == "" && (!d.HasUsers() || !v.UsedAt.IsZero())
	if !good || !v.SecretHash.isHash() || d.secretInUse(v.SecretHash) || v.ExpiresAt.After(v.CreatedAt.Add(maxCodeLife)) || len(d.codes) == MaxCodes {
		return fmt.Errorf("code %.40q has an invalid kind or is malformed", v.ID)
	}
	return restoreOnce("code", d.codes, v.ID, v)
}

// restoredHolder reports whether a credential has either an enabled user or a role of its own.
func (d *Directory) restoredHolder(userID string, role Role) bool {
	if userID == "" {
		return role.Valid()
	}
	u := d.users[userID]
	return u != nil && !u.Disabled && role == ""
}

// Restored runs the checks that need all users.
func Restored(d *Directory) error {
	if !d.HasUsers() || d.sso != nil { // a provider can take the last admin away
		return nil
	}
	for _, u := range d.users {
		if u.Role == Admin && !u.Disabled {
			return nil
		}
	}
	return fmt.Errorf("read snapshot: found %d users but no admin who can sign in", len(d.users))
}

// RestoreSSO takes what KeptSSO has returned.
func RestoreSSO(d *Directory, kept *SSO) { d.sso = kept }

func restoreOnce[T any](kind string, m map[string]*T, id string, v *T) error {
	if id == "" || m[id] != nil {
		return fmt.Errorf("%s %q has no name or appears twice", kind, id)
	}
	m[id] = v
	return nil
}
