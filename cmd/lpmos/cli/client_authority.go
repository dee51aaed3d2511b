package cli

import (
	"crypto/x509"
	"errors"
	"fmt"
	"os"

	"github.com/lpmos/lpmos/ui/api/client"
)

// Authority is what a node's certificate has to be issued by.
type Authority = client.Authority

const authorityHint = "set LPMOS_AUTHORITY to the output of lpmos node authority, run on the node; " +
	"if the node uses a custom tls_cert, set it to the issuing CA's PEM file"

// ReadAuthority reads a fingerprint or a PEM file: the flag's, or else that of LPMOS_AUTHORITY.
func ReadAuthority(flag string) (Authority, error) {
	source, word := "--authority", flag
	if flag == "" {
		source, word = "LPMOS_AUTHORITY", os.Getenv("LPMOS_AUTHORITY")
	}
	a, err := client.ReadAuthority(word)
	if err != nil {
		return "", &Hinted{fmt.Errorf("%s %.100q is neither a 64-digit hex fingerprint nor a PEM file: %w", source, word, Cause(err)),
			"to get the fingerprint, run lpmos node authority on the node; add --pem for the PEM file"}
	}
	return a, nil
}

// untrusted explains why a node's certificate was refused.
func untrusted(address string, why error) error {
	hint := authorityHint
	var invalid x509.CertificateInvalidError
	switch {
	case errors.Is(why, client.ErrOtherAuthority):
		hint = "check the address. For a different or restored cluster, sign in again, or " + authorityHint
	case errors.As(why, new(x509.HostnameError)):
		hint = "use a hostname listed in the certificate, or add this hostname to hosts in the node's configuration"
	case errors.As(why, &invalid) && invalid.Reason == x509.Expired:
		hint = "check this host's clock, and run lpmos doctor on the node"
	}
	return &Hinted{fmt.Errorf("cannot verify the certificate of node %s: %w", address, why), hint}
}
