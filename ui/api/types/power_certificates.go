package types

// CertificateChange is a BMC that shows another certificate than the one that is trusted.
type CertificateChange struct {
	Address string `json:"address" maxLength:"256"`
	Pin     string `json:"pin" maxLength:"256" doc:"The fingerprint of the trusted certificate"`
	SeenPin string `json:"seen_pin" maxLength:"256" doc:"Fingerprint of the new certificate"`
}
