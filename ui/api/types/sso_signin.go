package types

// SSOStart is the body of POST /sso/start.
type SSOStart struct {
	Challenge string `json:"challenge,omitempty" pattern:"^[0-9a-f]{32}$" patternDescription:"the whole link that lpmos login has printed" doc:"Makes it a sign-in for a terminal: the first 32 hex digits of the SHA-256 of its verifier"`
	Test      string `json:"test,omitempty" maxLength:"200" doc:"Makes it a test, which signs nobody in: the ticket from POST /sso/tests"`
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
	Code string   `json:"code,omitempty" doc:"For the terminal that began the sign-in; the browser then gets no session"`
	Test *SSOTest `json:"test,omitempty" doc:"For a test; the browser then gets no session"`
}
