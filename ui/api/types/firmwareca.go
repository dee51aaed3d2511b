package types

// FirmwareCA is the certificate authority that firmware must trust for HTTPS boot.
type FirmwareCA struct {
	Certificate string `json:"certificate" doc:"PEM certificate to enroll in each machine's firmware setup"`
}
