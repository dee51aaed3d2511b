package types

// Authority is the cluster's certificate authority. It is no secret: nodes send it in TLS handshakes.
type Authority struct {
	Fingerprint string `json:"fingerprint" doc:"SHA-256 of its public key (SubjectPublicKeyInfo), in hex"`
	Certificate string `json:"certificate" doc:"PEM"`
}
