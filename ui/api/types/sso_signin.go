package types

// SSOStart is the body of POST /sso/start.
type SSOStart struct {
	Challenge string `json:"challenge,omitempty" pattern:"^[0-9a-f]{32}$" patternDescription:"the full link printed by lpmos login" doc:"For a CLI sign-in, the first 32 hex digits of the SHA-256 of a secret that the CLI later sends in the verifier field of POST /session"`
	Test      string `json:"test,omitempty" maxLength:"200" doc:"For a test sign-in, the ticket from POST /sso/tests. A test does not create a session"`
}

// SSOStarted says where the browser goes next.
type SSOStarted struct {
	URL string `json:"url"`
}

// SSOAnswer is the body of POST /sso/finish: the parameters with which the provider has sent the browser back.
type SSOAnswer struct {
	State       string `json:"state" maxLength:"256"`
	Code        string `json:"code,omitempty" maxLength:"8192"`
	Issuer      string `json:"iss,omitempty" maxLength:"512"`
	Error       string `json:"error,omitempty" maxLength:"256"`
	Description string `json:"error_description,omitempty" maxLength:"4096"`
}

// SSOFinished is a sign-in that has succeeded.
type SSOFinished struct {
	Name string   `json:"name"`
	Code string   `json:"code,omitempty" doc:"Sign-in code that the CLI sends to POST /session. Only returned if the CLI started the sign-in, in which case no browser session is created"`
	Test *SSOTest `json:"test,omitempty" doc:"Result of a test sign-in. No browser session is created"`
}
