package types

// SSOSettings say how people sign in through an OpenID Connect provider.
type SSOSettings struct {
	Issuer         string   `json:"issuer" maxLength:"512" doc:"Exactly as the provider names itself. In an answer, empty if none is set up"`
	ClientID       string   `json:"client_id" maxLength:"512"`
	CA             string   `json:"ca,omitempty" maxLength:"65536" doc:"PEM certificates that are trusted for the provider, in place of the host's"`
	Scopes         []string `json:"scopes,omitempty" maxItems:"100" doc:"Beside openid. By default profile, email, groups and offline_access, if the provider offers them"`
	AskConsent     bool     `json:"ask_consent,omitempty" doc:"Sends prompt=consent, without which some providers give no refresh token"`
	GroupsClaim    string   `json:"groups_claim,omitempty" maxLength:"512" doc:"groups by default"`
	AdminGroups    []string `json:"admin_groups,omitempty" maxItems:"100"`
	OperatorGroups []string `json:"operator_groups,omitempty" maxItems:"100"`
	HolderGroups   []string `json:"holder_groups,omitempty" maxItems:"100"`
	ViewerGroups   []string `json:"viewer_groups,omitempty" maxItems:"100"`
	AccessMinutes  int      `json:"access_minutes,omitempty" minimum:"1" maximum:"720" doc:"How long a person has access after the provider last confirmed them; 60 by default"`
}

// SSOChange is the body of PUT /sso.
type SSOChange struct {
	SSOSettings
	ClientSecret *string `json:"client_secret,omitempty" maxLength:"4096" doc:"Never shown again. Empty removes it; absent keeps it, unless the issuer or the client changes"`
}

// SSOStatus is the identity provider as admins see it.
type SSOStatus struct {
	SSOSettings
	HasSecret      bool     `json:"has_secret"`
	LocalAccounts  bool     `json:"local_accounts" doc:"Whether passwords and the API tokens of local accounts work"`
	RecheckSeconds int      `json:"recheck_seconds,omitempty" doc:"How often the provider is asked about a person, if it has given a refresh token"`
	RedirectURLs   []string `json:"redirect_urls" doc:"To register at the provider: one for each address at which browsers reach a node"`
	Problem        string   `json:"problem,omitempty" doc:"In the answer to a PUT, why this node cannot use the provider"`
}

// SSOCheck is what came of contacting the provider.
type SSOCheck struct {
	Node    string   `json:"node"`
	Issuer  string   `json:"issuer"`
	Scopes  []string `json:"scopes,omitempty" doc:"What a sign-in asks for"`
	Problem string   `json:"problem,omitempty"`
}

// LocalAccounts is the body of PUT /sso/local-accounts.
type LocalAccounts struct {
	Enabled bool `json:"enabled"`
}

// UserTie is the body of PUT /users/{id}/tie.
type UserTie struct {
	To string `json:"to" maxLength:"64" doc:"The id or name of a user of the identity provider; empty unties"`
}

// SSOTestTicket begins a test of a sign-in.
type SSOTestTicket struct {
	Ticket string `json:"ticket" doc:"Open the dashboard with #test=TICKET within 15 minutes"`
}

// SSOTest is what the provider has sent in a test, and what it would give.
type SSOTest struct {
	Done    bool       `json:"done" doc:"Whether a browser has come back from the provider"`
	Problem string     `json:"problem,omitempty" doc:"Why the provider has vouched for nobody"`
	Name    string     `json:"name,omitempty"`
	Role    string     `json:"role,omitempty" doc:"Absent if no group gives one"`
	Notes   []string   `json:"notes,omitempty"`
	Claims  []SSOClaim `json:"claims,omitempty"`
}

// SSOClaim is one claim as it came.
type SSOClaim struct {
	In    string `json:"in" enum:"id_token,userinfo"`
	Name  string `json:"name"`
	Value string `json:"value" doc:"As JSON"`
}
