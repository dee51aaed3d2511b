package types

// SSOSettings say how people sign in through an OpenID Connect provider.
type SSOSettings struct {
	Issuer         string   `json:"issuer" maxLength:"512" doc:"Issuer URL, exactly as the identity provider reports it. Empty in responses if SSO is not configured"`
	ClientID       string   `json:"client_id" maxLength:"512"`
	CA             string   `json:"ca,omitempty" maxLength:"65536" doc:"PEM CA certificates to trust for the identity provider instead of the host's trust store"`
	Scopes         []string `json:"scopes,omitempty" maxItems:"100" doc:"Scopes to request in addition to openid. Defaults to profile, email, groups and offline_access, where supported"`
	AskConsent     bool     `json:"ask_consent,omitempty" doc:"Send prompt=consent, which some identity providers require to issue a refresh token"`
	GroupsClaim    string   `json:"groups_claim,omitempty" maxLength:"512" doc:"Claim that lists the user's groups. Defaults to groups"`
	AdminGroups    []string `json:"admin_groups,omitempty" maxItems:"100"`
	OperatorGroups []string `json:"operator_groups,omitempty" maxItems:"100"`
	HolderGroups   []string `json:"holder_groups,omitempty" maxItems:"100"`
	ViewerGroups   []string `json:"viewer_groups,omitempty" maxItems:"100"`
	AccessMinutes  int      `json:"access_minutes,omitempty" minimum:"1" maximum:"720" doc:"Minutes that a user keeps access after the identity provider last confirmed the user. Defaults to 60"`
}

// SSOChange is the body of PUT /sso.
type SSOChange struct {
	SSOSettings
	ClientSecret *string `json:"client_secret,omitempty" maxLength:"4096" doc:"Client secret (write-only). An empty value removes it. If omitted, it is kept, but is used only with the issuer and client ID that it was set for"`
}

// SSOStatus is the identity provider as admins see it.
type SSOStatus struct {
	SSOSettings
	HasSecret      bool     `json:"has_secret"`
	HasKeptSecret  bool     `json:"has_kept_secret,omitempty" doc:"Whether the secret of an earlier issuer and client ID is kept. Setting those again restores it"`
	LocalAccounts  bool     `json:"local_accounts" doc:"Whether passwords and API tokens for local accounts are enabled"`
	RecheckSeconds int      `json:"recheck_seconds,omitempty" doc:"Interval for revalidating users with the identity provider, if it issued a refresh token"`
	RedirectURLs   []string `json:"redirect_urls" doc:"Redirect URLs to register with the identity provider, one for each dashboard address"`
	Problem        string   `json:"problem,omitempty" doc:"Why this node cannot use the identity provider. Only returned in a PUT response"`

	Version string `json:"version,omitempty" readOnly:"true" doc:"Send it in If-Match to detect a concurrent change"`
}

// SSOCheck is what came of contacting the provider.
type SSOCheck struct {
	Node    string   `json:"node"`
	Issuer  string   `json:"issuer"`
	Scopes  []string `json:"scopes,omitempty" doc:"Scopes requested at sign-in"`
	Problem string   `json:"problem,omitempty"`
}

// LocalAccounts is the body of PUT /sso/local-accounts.
type LocalAccounts struct {
	Enabled bool `json:"enabled"`
}

// UserTie is the body of PUT /users/{id}/tie.
type UserTie struct {
	To string `json:"to" maxLength:"64" doc:"ID or name of the SSO user to link. An empty value removes the link"`
}

// SSOTestTicket begins a test of a sign-in.
type SSOTestTicket struct {
	Ticket string `json:"ticket" doc:"Ticket for a test sign-in. To run the test, open the dashboard URL with #test=TICKET appended within 15 minutes"`
}

// SSOTest is what the provider has sent in a test, and what it would give.
type SSOTest struct {
	Done    bool       `json:"done" doc:"Whether the test sign-in finished, meaning that the browser returned from the identity provider"`
	Problem string     `json:"problem,omitempty" doc:"Why authentication failed"`
	Name    string     `json:"name,omitempty"`
	Role    string     `json:"role,omitempty" doc:"Resulting role. Omitted if no group grants a role"`
	Notes   []string   `json:"notes,omitempty"`
	Claims  []SSOClaim `json:"claims,omitempty"`
}

// SSOClaim is one claim as it came.
type SSOClaim struct {
	In    string `json:"in" enum:"id_token,userinfo"`
	Name  string `json:"name"`
	Value string `json:"value" doc:"Claim value as JSON"`
}
