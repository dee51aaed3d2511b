package fleet

import "fmt"

// Snapshots include the hashes that these types otherwise leave out of their JSON.
type (
	keptUser struct {
		User
		PasswordHash Secret `json:"password_hash,omitempty"`
		RefreshToken Secret `json:"refresh_token,omitempty"`
	}
	keptSession struct {
		Session
		SecretHash Secret `json:"secret_hash"`
	}
	keptAPIToken struct {
		APIToken
		SecretHash Secret `json:"secret_hash"`
	}
	keptCode struct {
		OneUseCode
		SecretHash Secret `json:"secret_hash"`
	}
)

func keepUser(v *User) *keptUser             { return &keptUser{*v, v.PasswordHash, v.RefreshToken} }
func keepSession(v *Session) *keptSession    { return &keptSession{*v, v.SecretHash} }
func keepAPIToken(v *APIToken) *keptAPIToken { return &keptAPIToken{*v, v.SecretHash} }
func keepCode(v *OneUseCode) *keptCode       { return &keptCode{*v, v.SecretHash} }

// Damage to these records could let someone in, so only what the rules could have created is
// accepted.

func (s *State) restoreUser(kept *keptUser) error {
	u := &kept.User
	u.PasswordHash, u.RefreshToken = kept.PasswordHash, kept.RefreshToken
	if !validUserName(u.Name) || !u.Role.Valid() || !validPassword(u.PasswordHash) || s.UserByName(u.Name) != nil || len(s.users) == maxUsers {
		return fmt.Errorf("user %.40q has an invalid name, role or password, or appears twice", u.ID)
	}
	if u.Identity == nil && u.RefreshToken != "" || u.Identity != nil && u.ID != SubjectID(u.Identity.Issuer, u.Identity.Subject) {
		return fmt.Errorf("user %.40q does not match its subject at the identity provider", u.ID)
	}
	return putOnce("user", s.users, u.ID, u)
}

func (s *State) restoreSession(kept *keptSession) error {
	v := &kept.Session
	v.SecretHash = kept.SecretHash
	if !v.SecretHash.isHash() || v.ID != sessionID(v.SecretHash) || !s.restoredHolder(v.UserID, v.Role) ||
		v.ExpiresAt.After(v.CreatedAt.Add(SessionLife)) || len(s.sessions) == maxSessions {
		return fmt.Errorf("session %.40q has no owner or is malformed", v.ID)
	}
	return putOnce("session", s.sessions, v.ID, v)
}

func (s *State) restoreAPIToken(kept *keptAPIToken) error {
	v := &kept.APIToken
	v.SecretHash = kept.SecretHash
	u := s.users[v.UserID]
	if !v.SecretHash.isHash() || s.secretInUse(v.SecretHash) || !v.Role.Valid() || v.UserID != "" && (u == nil || u.Disabled || !u.Role.AtLeast(v.Role)) ||
		v.ExpiresAt.After(v.CreatedAt.Add(maxTokenLife)) || len(s.apiTokens) == maxAPITokens {
		return fmt.Errorf("API token %.40q exceeds its owner's rights or is malformed", v.ID)
	}
	return putOnce("API token", s.apiTokens, v.ID, v)
}

func (s *State) restoreCode(kept *keptCode) error {
	v := &kept.OneUseCode
	v.SecretHash = kept.SecretHash
	good := v.Kind == CodeLogin && s.restoredHolder(v.UserID, v.Role) ||
		v.Kind == CodeSetup && v.UserID == "" && v.Role == "" && (!s.HasUsers() || !v.UsedAt.IsZero())
	if !good || !v.SecretHash.isHash() || s.secretInUse(v.SecretHash) || v.ExpiresAt.After(v.CreatedAt.Add(maxCodeLife)) || len(s.codes) == maxCodes {
		return fmt.Errorf("code %.40q has no purpose or is malformed", v.ID)
	}
	return putOnce("code", s.codes, v.ID, v)
}

// restoredHolder reports whether a credential has either an enabled user or a role of its own.
func (s *State) restoredHolder(userID string, role Role) bool {
	if userID == "" {
		return role.Valid()
	}
	u := s.users[userID]
	return u != nil && !u.Disabled && role == ""
}

// peopleRestored runs the checks that need all users.
func (s *State) peopleRestored() error {
	if !s.HasUsers() || s.sso != nil { // a provider can take the last admin away
		return nil
	}
	for _, u := range s.users {
		if u.Role == Admin && !u.Disabled {
			return nil
		}
	}
	return fmt.Errorf("read snapshot: there are %d users and no admin who could sign in", len(s.users))
}
