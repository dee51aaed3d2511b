package people

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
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
	Holders     []string `json:"holders,omitempty"`
	Viewers     []string `json:"viewers,omitempty"`

	// AccessLife is how long a user keeps access after the identity provider last confirmed the account.
	AccessLife time.Duration `json:"access_life,omitempty"`
	// LocalOff refuses passwords, and the API tokens of local accounts.
	LocalOff bool `json:"local_off,omitempty"`

	// Kept is set by the rules, so that a mistyped issuer or client ID can be undone.
	Kept *KeptSecret `json:"kept,omitempty"`
}

// KeptSecret is the secret of an earlier client. It is not used until that client is set again.
type KeptSecret struct {
	Issuer   string `json:"issuer"`
	ClientID string `json:"client_id"`
	Secret   Secret `json:"secret"` // sealed
}

// keepSecretOf restores the old settings' secret if it is for p's client, and otherwise keeps it unused.
func (p *SSO) keepSecretOf(old SSO) {
	p.Kept = old.Kept
	if old.ClientSecret != "" {
		p.Kept = &KeptSecret{Issuer: old.Issuer, ClientID: old.ClientID, Secret: old.ClientSecret}
	}
	if p.Kept != nil && p.Kept.Issuer == p.Issuer && p.Kept.ClientID == p.ClientID {
		p.ClientSecret, p.Kept = p.Kept.Secret, nil
	}
}

// SSO returns the settings, which are zero if there is no provider.
func (d *Directory) SSO() SSO { return *cmp.Or(d.sso, &SSO{}) }

// Groups returns every group that gives a role.
func (p SSO) Groups() []string { return slices.Concat(p.Viewers, p.Holders, p.Operators, p.Admins) }

// Matching returns the given groups that grant a role, sorted.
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
	case slices.ContainsFunc(p.Holders, isMember):
		return Holder
	case slices.ContainsFunc(p.Viewers, isMember):
		return Viewer
	}
	return ""
}

// RecheckEvery returns how often a user who has a session or a token is rechecked with the identity provider.
func (p SSO) RecheckEvery() time.Duration { return min(p.AccessLife/rechecksPerLife, MaxRecheckPause) }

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
		return refusal.Field("issuer", "the issuer must be a URL of at most %d bytes", maxSSOText)
	case !plainWord(p.ClientID, maxSSOText):
		return refusal.Field("client_id", "a client ID of at most %d bytes is required", maxSSOText)
	case !plainWord(p.GroupsClaim, maxSSOText):
		return refusal.Field("groups_claim", "a groups claim name of at most %d bytes is required", maxSSOText)
	case len(p.ClientSecret) > maxSealedToken:
		return refusal.Field("client_secret", "the client secret is too long")
	case len(p.CA) > maxSSOCA:
		return refusal.Field("ca", "the CA certificates exceed the limit of %d bytes", maxSSOCA)
	case len(p.Scopes) > maxSSOGroups:
		return refusal.Field("scopes", "too many scopes; the limit is %d", maxSSOGroups)
	case p.AccessLife < minAccessLife || p.AccessLife > SessionLife:
		return refusal.Field("access_minutes", "the access lifetime must be between 1 minute and 12 hours")
	case len(p.Groups()) == 0:
		return refusal.Field("admin_groups", "map at least one group to a role so that users can sign in")
	case len(p.Groups()) > maxSSOGroups:
		return refusal.Field("admin_groups", "too many groups; the limit is %d", maxSSOGroups)
	}
	for _, group := range p.Groups() {
		if !plainWord(group, maxSSOText) {
			return refusal.Field("", "invalid group name %.80q: use 1 to %d bytes of text, without leading or trailing spaces", group, maxSSOText)
		}
	}
	return nil
}

// plainWord reports whether the text is one line that is neither empty nor too long.
func plainWord(text string, most int) bool {
	return text != "" && len(text) <= most && strings.Trim(text, " ") == text &&
		!strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r == 0x7f })
}

const switchLocalOn = "enable local accounts first: lpmos sso local on"

func (b PutSSO) Apply(c *Change) (any, error) {
	old, p := c.SSO(), b.SSO
	p.LocalOff, p.Kept = old.LocalOff, nil
	sameClient := p.Issuer == old.Issuer && p.ClientID == old.ClientID
	if b.KeepSecret && sameClient {
		p.ClientSecret = old.ClientSecret
	}
	if b.KeepSecret && c.KeepsClientSecret {
		p.keepSecretOf(old)
	}
	if err := p.check(); err != nil {
		return nil, err
	}
	if p.LocalOff && (!sameClient || p.GroupsClaim != old.GroupsClaim) {
		return nil, refusal.New(refusal.Conflict, "changing the issuer, client ID or groups claim could lock everyone out; %s", switchLocalOn)
	}
	if p.LocalOff && c.hasProviderAdmin(old) && !c.hasProviderAdmin(p) {
		return nil, refusal.New(refusal.Conflict, "with these groups, no existing user would be an admin; keep the current admin group until a member of the new group has signed in, or %s", switchLocalOn)
	}
	locksOut := !sameClient || p.GroupsClaim != old.GroupsClaim || !c.hasProviderAdmin(p)
	if locksOut && c.hasNoOtherWayIn() {
		return nil, errNoOtherWayIn()
	}
	c.putSSO(p)
	for _, v := range inOrder(c.codes) { // there is a way in now
		if v.Kind == CodeSetup && v.UsedAt.IsZero() {
			c.dropCode(v)
		}
	}
	oldIssuer, secretChanged := "", p.ClientSecret != old.ClientSecret
	if c.RecordsOldIssuer && p.Issuer != old.Issuer { // the secret of another provider is not a changed one
		oldIssuer, secretChanged = old.Issuer, false
	}
	c.Journal.Record(audit.Record{By: c.Actor}, audit.Fact{Kind: "policy.sso_set", Args: audit.Args{"issuer": p.Issuer, "client": p.ClientID, "claim": p.GroupsClaim,
		"admins": p.Admins, "operators": p.Operators, "holders": p.Holders, "viewers": p.Viewers, "access_life": p.AccessLife,
		"old_issuer": oldIssuer, "secret_changed": secretChanged, "ca_changed": p.CA != old.CA}})
	for _, u := range c.confirmedUsers() {
		if sameClient {
			c.regroup(u, u.Identity.Groups)
		} else {
			c.withdrawAccess(u, audit.Phrase{Kind: "provider_changed"})
		}
	}
	return nil, nil
}

func (DeleteSSO) Apply(c *Change) (any, error) {
	old := c.SSO()
	if old.Issuer == "" {
		return nil, errNoProvider()
	}
	if c.hasNoOtherWayIn() {
		return nil, errNoOtherWayIn()
	}
	c.putSSO(SSO{})
	c.Journal.Record(audit.Record{By: c.Actor}, audit.Fact{Kind: "policy.sso_removed", Args: audit.Args{"issuer": old.Issuer, "local_was_off": old.LocalOff}})
	for _, u := range c.confirmedUsers() {
		c.withdrawAccess(u, audit.Phrase{Kind: "provider_changed"})
	}
	return nil, nil
}

func (b SwitchLocalAccounts) Apply(c *Change) (any, error) {
	p := c.SSO()
	isAdminNow := func(u *User) bool { return u.Role == Admin && !u.Disabled && c.HasAccess(u, c.At) }
	switch {
	case p.LocalOff == b.Off:
		return nil, nil
	case p.Issuer == "":
		return nil, refusal.New(refusal.Conflict, "an identity provider is required so that users can still sign in; configure it first with lpmos sso set")
	case b.Off && !slices.ContainsFunc(c.confirmedUsers(), isAdminNow):
		return nil, refusal.New(refusal.Conflict, "no admin is signed in through the identity provider, so this could lock everyone out; sign in as an admin with SSO first")
	}
	p.LocalOff = b.Off
	c.putSSO(p)
	if !b.Off {
		c.Journal.Record(audit.Record{By: c.Actor}, audit.Fact{Kind: "policy.local_accounts_on"})
		return nil, nil
	}
	sessions := 0
	for _, u := range inOrder(c.users) {
		if u.Identity == nil {
			sessions += c.endSessionsOf(u.ID)
		}
	}
	c.Journal.Record(audit.Record{By: c.Actor}, audit.Fact{Kind: "policy.local_accounts_off", Args: audit.Args{"sessions": sessions}})
	return nil, nil
}

func (c *Change) putSSO(p SSO) {
	c.sso = &p
	c.Journal.Stored(c.sso)
}

// hasProviderAdmin reports whether somebody's last known groups make them an admin under p.
func (d *Directory) hasProviderAdmin(p SSO) bool {
	return slices.ContainsFunc(d.confirmedUsers(), func(u *User) bool { return !u.Disabled && p.RoleOf(u.Identity.Groups) == Admin })
}

// hasNoOtherWayIn reports whether the actor came through the provider, and no local admin could take over.
func (c *Change) hasNoOtherWayIn() bool {
	actor := c.users[c.ActorID]
	isLocalAdmin := func(u *User) bool { return u.Identity == nil && u.Role == Admin && !u.Disabled }
	return actor != nil && actor.Identity != nil && !slices.ContainsFunc(inOrder(c.users), isLocalAdmin)
}

func errNoOtherWayIn() error {
	return refusal.New(refusal.Conflict, "this could lock everyone out because no admin has a local account; add a local admin first, or run the command directly on a node")
}

func errNoProvider() error {
	return refusal.New(refusal.NotFound, "no identity provider is configured; an admin can add one with lpmos sso set")
}
