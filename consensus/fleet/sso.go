package fleet

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// SSO says how people sign in through an OpenID Connect provider. There is none while Issuer is empty.
type SSO struct {
	Issuer       string `json:"issuer,omitempty"`
	ClientID     string `json:"client_id,omitempty"`
	ClientSecret Secret `json:"client_secret,omitempty"` // sealed
	CA           string `json:"ca,omitempty"`            // PEM; trusted in place of the host's authorities
	// Scopes replace those that a node would choose from what the provider offers.
	Scopes []string `json:"scopes,omitempty"`
	// AskConsent is for providers that give no refresh token without prompt=consent.
	AskConsent bool `json:"ask_consent,omitempty"`

	GroupsClaim string   `json:"groups_claim,omitempty"`
	Admins      []string `json:"admins,omitempty"`
	Operators   []string `json:"operators,omitempty"`
	Viewers     []string `json:"viewers,omitempty"`

	// AccessLife is how long a person has access after the provider last confirmed them.
	AccessLife time.Duration `json:"access_life,omitempty"`
	// LocalOff refuses passwords, and the API tokens of local accounts.
	LocalOff bool `json:"local_off,omitempty"`
}

// SSO returns the settings, which are zero if there is no provider.
func (s *State) SSO() SSO { return *cmp.Or(s.sso, &SSO{}) }

// Groups returns every group that gives a role.
func (p SSO) Groups() []string { return slices.Concat(p.Viewers, p.Operators, p.Admins) }

// Matching returns those of a person's groups that give a role, sorted.
func (p SSO) Matching(groups []string) (matching []string) {
	for _, group := range p.Groups() {
		if slices.Contains(groups, group) {
			matching = append(matching, group)
		}
	}
	slices.Sort(matching)
	return slices.Compact(matching)
}

// RoleOf returns the highest role that one of the groups gives, or "".
func (p SSO) RoleOf(groups []string) Role {
	isMember := func(group string) bool { return slices.Contains(groups, group) }
	switch {
	case slices.ContainsFunc(p.Admins, isMember):
		return Admin
	case slices.ContainsFunc(p.Operators, isMember):
		return Operator
	case slices.ContainsFunc(p.Viewers, isMember):
		return Viewer
	}
	return ""
}

// RecheckEvery is how often the provider is asked about a person who has a session or a token.
func (p SSO) RecheckEvery() time.Duration { return min(p.AccessLife/rechecksPerLife, maxRecheckPause) }

// Commands about the provider.
type (
	// PutSSO sets the provider. It leaves LocalOff as it is.
	PutSSO struct {
		SSO SSO
		// KeepSecret keeps the client secret, unless the issuer or the client changes: it must never be
		// sent to another.
		KeepSecret bool `json:",omitempty"`
	}

	// DeleteSSO removes the provider, which switches local accounts on.
	DeleteSSO struct{}

	// SwitchLocalAccounts switches local accounts off or on.
	SwitchLocalAccounts struct{ Off bool }
)

func (p SSO) check() error {
	switch {
	case !plainWord(p.Issuer, maxSSOText):
		return invalid("issuer", "the issuer must be an address of at most %d bytes", maxSSOText)
	case !plainWord(p.ClientID, maxSSOText):
		return invalid("client_id", "give the client ID that the provider has for LPMOS, at most %d bytes", maxSSOText)
	case !plainWord(p.GroupsClaim, maxSSOText):
		return invalid("groups_claim", "give the name of the claim that holds the groups, at most %d bytes", maxSSOText)
	case len(p.ClientSecret) > maxSealedToken:
		return invalid("client_secret", "the client secret is too long")
	case len(p.CA) > maxSSOCA:
		return invalid("ca", "the certificates may have %d bytes at most", maxSSOCA)
	case len(p.Scopes) > maxSSOGroups:
		return invalid("scopes", "there may be %d scopes at most", maxSSOGroups)
	case p.AccessLife < minAccessLife || p.AccessLife > SessionLife:
		return invalid("access_minutes", "access must last between 1 minute and 12 hours")
	case len(p.Groups()) == 0:
		return invalid("admin_groups", "name a group for at least one role, or nobody could sign in")
	case len(p.Groups()) > maxSSOGroups:
		return invalid("admin_groups", "there may be %d groups at most", maxSSOGroups)
	}
	for _, group := range p.Groups() {
		if !plainWord(group, maxSSOText) {
			return invalid("", "%.80q is not the name of a group: use 1 to %d bytes of text, without spaces at its ends", group, maxSSOText)
		}
	}
	return nil
}

// plainWord reports whether the text is one line that is neither empty nor too long.
func plainWord(text string, most int) bool {
	return text != "" && len(text) <= most && strings.Trim(text, " ") == text &&
		!strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r == 0x7f })
}

const switchLocalOn = "switch local accounts on first: lpmos sso local on"

func (b PutSSO) apply(s *State, c Command) (any, error) {
	old, p := s.SSO(), b.SSO
	p.LocalOff = old.LocalOff
	sameClient := p.Issuer == old.Issuer && p.ClientID == old.ClientID
	if b.KeepSecret && sameClient {
		p.ClientSecret = old.ClientSecret
	}
	if err := p.check(); err != nil {
		return nil, err
	}
	if p.LocalOff && (!sameClient || p.GroupsClaim != old.GroupsClaim) {
		return nil, refuse(Conflict, "another issuer, client or groups claim could lock everyone out; %s", switchLocalOn)
	}
	if p.LocalOff && s.hasProviderAdmin(old) && !s.hasProviderAdmin(p) {
		return nil, refuse(Conflict, "with these groups, nobody who has signed in would be an admin; keep the present group until an admin of the new one has signed in, or %s", switchLocalOn)
	}
	locksOut := !sameClient || p.GroupsClaim != old.GroupsClaim || !s.hasProviderAdmin(p)
	if locksOut && s.hasNoOtherWayIn(c) {
		return nil, errNoOtherWayIn()
	}
	s.putSSO(p)
	for _, v := range sorted(s.codes) { // there is a way in now
		if v.Kind == CodeSetup && v.UsedAt.IsZero() {
			s.dropCode(v)
		}
	}
	s.record(c, audit.Record{By: c.Actor}, audit.Fact{Kind: "policy.sso_set", Args: audit.Args{"issuer": p.Issuer, "client": p.ClientID, "claim": p.GroupsClaim,
		"admins": p.Admins, "operators": p.Operators, "viewers": p.Viewers, "access_life": p.AccessLife,
		"secret_changed": p.ClientSecret != old.ClientSecret, "ca_changed": p.CA != old.CA}})
	for _, u := range s.confirmedUsers() {
		if sameClient {
			s.regroup(c, u, u.Identity.Groups)
		} else {
			s.withdrawAccess(c, u, audit.Phrase{Kind: "provider_changed"})
		}
	}
	return nil, nil
}

func (DeleteSSO) apply(s *State, c Command) (any, error) {
	old := s.SSO()
	if old.Issuer == "" {
		return nil, errNoProvider()
	}
	if s.hasNoOtherWayIn(c) {
		return nil, errNoOtherWayIn()
	}
	s.putSSO(SSO{})
	s.record(c, audit.Record{By: c.Actor}, audit.Fact{Kind: "policy.sso_removed", Args: audit.Args{"issuer": old.Issuer, "local_was_off": old.LocalOff}})
	for _, u := range s.confirmedUsers() {
		s.withdrawAccess(c, u, audit.Phrase{Kind: "provider_changed"})
	}
	return nil, nil
}

func (b SwitchLocalAccounts) apply(s *State, c Command) (any, error) {
	p := s.SSO()
	isAdminNow := func(u *User) bool { return u.Role == Admin && !u.Disabled && s.HasAccess(u, c.At) }
	switch {
	case p.LocalOff == b.Off:
		return nil, nil
	case p.Issuer == "":
		return nil, refuse(Conflict, "without an identity provider nobody could sign in; set one up first with lpmos sso set")
	case b.Off && !slices.ContainsFunc(s.confirmedUsers(), isAdminNow):
		return nil, refuse(Conflict, "no admin is signed in through the identity provider, so this could lock everyone out; sign in there as an admin first")
	}
	p.LocalOff = b.Off
	s.putSSO(p)
	if !b.Off {
		s.record(c, audit.Record{By: c.Actor}, audit.Fact{Kind: "policy.local_accounts_on"})
		return nil, nil
	}
	sessions := 0
	for _, u := range sorted(s.users) {
		if u.Identity == nil {
			sessions += s.endSessionsOf(u.ID)
		}
	}
	s.record(c, audit.Record{By: c.Actor}, audit.Fact{Kind: "policy.local_accounts_off", Args: audit.Args{"sessions": sessions}})
	return nil, nil
}

func (s *State) putSSO(p SSO) {
	s.sso = &p
	s.events = append(s.events, Event{Type: EventSSO, SSO: s.sso})
}

// hasProviderAdmin reports whether somebody's last known groups make them an admin under p.
func (s *State) hasProviderAdmin(p SSO) bool {
	return slices.ContainsFunc(s.confirmedUsers(), func(u *User) bool { return !u.Disabled && p.RoleOf(u.Identity.Groups) == Admin })
}

// hasNoOtherWayIn reports whether the actor came through the provider, and no local admin could take over.
func (s *State) hasNoOtherWayIn(c Command) bool {
	actor := s.users[c.ActorID]
	isLocalAdmin := func(u *User) bool { return u.Identity == nil && u.Role == Admin && !u.Disabled }
	return actor != nil && actor.Identity != nil && !slices.ContainsFunc(sorted(s.users), isLocalAdmin)
}

func errNoOtherWayIn() error {
	return refuse(Conflict, "this could lock everyone out, because no admin has a local account; add one first, or do this on a node's host")
}

func errNoProvider() error {
	return refuse(NotFound, "no identity provider is set up; an admin can do that with lpmos sso set")
}
