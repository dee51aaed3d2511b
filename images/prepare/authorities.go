package prepare

import (
	"os"

	"github.com/lpmos/lpmos/images/examine"
)

// bundles are where the Debian family, the Red Hat family and SUSE keep the certificates that they trust.
var bundles = []string{"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "/etc/ssl/ca-bundle.pem"}

// lentBundle is a temporary CA bundle. It is in /run, so it never reaches the disk. The image's own bundle is not
// replaced, because a package may regenerate it.
const lentBundle = "run/lpmos/authorities.pem"

// lendAuthorities writes lentBundle with the CAs that the image or this host trusts, such as the CA of a proxy that
// intercepts HTTPS. It writes nothing if the host trusts no CA.
func lendAuthorities(c *chroot, sys *examine.System, ofHost string) error {
	if ofHost == "" {
		return nil
	}
	all := ofHost
	for _, name := range bundles {
		all += examine.Text(sys.Root.Files, name) + "\n"
	}
	return c.write(lentBundle, all, 0o644)
}

// hostAuthorities returns the certificates that this host trusts. As in OpenSSL, a file that is missing has none.
func hostAuthorities() (all string) {
	for _, name := range append([]string{os.Getenv("SSL_CERT_FILE")}, bundles...) {
		content, _ := os.ReadFile(name)
		if len(content) > 0 {
			all += string(content) + "\n"
		}
	}
	return all
}
