package types

// Authority is the cluster's CA certificate. It is public: nodes send it in TLS handshakes.
type Authority struct {
	Fingerprint string `json:"fingerprint" doc:"Hex-encoded SHA-256 of the CA public key (SubjectPublicKeyInfo)"`
	Certificate string `json:"certificate" doc:"CA certificate in PEM format"`
}
