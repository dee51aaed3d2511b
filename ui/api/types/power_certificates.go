package types

// CertificateChange is a BMC that shows another certificate than the one that is trusted.
type CertificateChange struct {
	Address string `json:"address" maxLength:"256"`
	Pin     string `json:"pin" maxLength:"256" doc:"Fingerprint of the BMC's previously trusted TLS certificate"`
	SeenPin string `json:"seen_pin" maxLength:"256" doc:"Fingerprint of the new TLS certificate that the BMC presents"`
}
