package machinecmd

import (
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/clustercmd"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/ui/certificate"
)

// maxCertificateFile is far more than a machine with the most disks needs.
const maxCertificateFile = 16 << 20

const fingerprintHint = "ask the cluster owner for the CA fingerprint (lpmos node authority), and pass it with --authority or LPMOS_AUTHORITY"

// verifiedCertificate is a file whose signature holds.
type verifiedCertificate struct {
	Cluster     string                 `json:"cluster"`
	Authority   string                 `json:"authority"`
	Certificate fleet.EraseCertificate `json:"certificate"`
}

func certificateVerify(node *cli.Node) *cobra.Command {
	var authorityFlag, audit string
	cmd := &cobra.Command{Use: "verify FILE", Short: "Verify an erase certificate's signature offline", Args: cli.Exactly(1, "one certificate file (HTML or JSON)"),
		Long: "Verifies that the file is unmodified and was signed by the expected cluster. You must specify the cluster CA with " +
			"--authority or LPMOS_AUTHORITY, because anyone can create a cluster and sign certificates.\n\n" +
			"A valid certificate can still report that data remains, so check the erase result too.",
		Example: "  lpmos machine certificate verify web-1.html --authority 3f9c…\n  lpmos machine certificate verify web-1.json --authority lpmos-ca.pem --audit audit.ndjson",
		RunE: func(cmd *cobra.Command, args []string) error {
			expected, err := cli.ReadAuthority(authorityFlag)
			if err != nil {
				return err
			}
			file, err := readCertificateFile(args[0])
			if err != nil {
				return fmt.Errorf("cannot read the certificate: %w", err)
			}
			v, err := verifyCertificate(file)
			if err != nil {
				return refuseCertificate(args[0], file, err)
			}
			signed := fmt.Sprintf("it was signed by cluster %s (fingerprint %s) and is unmodified", v.Cluster, v.Authority)
			if expected == "" {
				return &cli.Hinted{Err: &cli.UsageError{Err: fmt.Errorf("%s is not verified: %s, but no trusted CA was specified", args[0], signed)}, Hint: fingerprintHint}
			}
			if !authorityIncludes(expected, v.Authority) {
				return &cli.ConflictError{Err: fmt.Errorf("%s failed verification: %s, but the signer does not match the specified CA", args[0], signed)}
			}
			if audit != "" {
				if err := checkAuditOf(&v.Certificate, audit); err != nil {
					return err
				}
			}
			return node.Print(cmd.OutOrStdout(), v, func(w io.Writer) {
				cli.Row(w, "verified", "unmodified and signed by the specified CA")
				cli.Row(w, "cluster", v.Cluster)
				cli.Row(w, "fingerprint", v.Authority)
				if audit != "" {
					cli.Row(w, "audit", fmt.Sprintf("record %d contains this certificate's digest", v.Certificate.AuditSeq))
				}
				showCertificate(w, &v.Certificate)
			})
		}}
	cmd.Flags().StringVar(&authorityFlag, "authority", "", "`FINGERPRINT` or PEM file of the expected cluster CA, from lpmos node authority (default: LPMOS_AUTHORITY)")
	cmd.Flags().StringVar(&audit, "audit", "", "also check the certificate against this `file` from lpmos audit export")
	return cmd
}

// refuseCertificate names the cause where it can, since most files that fail were only saved again.
func refuseCertificate(path string, file []byte, err error) error {
	damage := certificate.Damage(file)
	if damage == "" {
		return &cli.ConflictError{Err: fmt.Errorf("%s failed verification: %w", path, err)}
	}
	return &cli.Hinted{Err: &cli.ConflictError{Err: fmt.Errorf("%s failed verification: %s", path, damage)},
		Hint: "any change invalidates the signature; download the file again with lpmos machine certificate --output, and send it in a zip archive"}
}

func readCertificateFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	return io.ReadAll(io.LimitReader(f, maxCertificateFile))
}

// verifyCertificate checks the signature, and says whose it is.
func verifyCertificate(file []byte) (verifiedCertificate, error) {
	read, err := certificate.Read(file)
	if err != nil {
		return verifiedCertificate{}, err
	}
	cluster, sum, err := trust.CheckCertificate(read.Content, read.Signature, read.File.Key, read.File.Authority)
	if err != nil {
		return verifiedCertificate{}, err
	}
	return verifiedCertificate{Cluster: cluster, Authority: hex.EncodeToString(sum[:]), Certificate: read.File.Certificate}, nil
}

// authorityIncludes reports whether the CA setting is the given fingerprint, or contains a certificate that has it.
func authorityIncludes(a cli.Authority, fingerprint string) bool {
	for block, rest := pem.Decode([]byte(a)); block != nil; block, rest = pem.Decode(rest) {
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			continue
		}
		sum := trust.FingerprintOf(cert)
		if hex.EncodeToString(sum[:]) == fingerprint {
			return true
		}
	}
	return string(a) == fingerprint
}

// checkAuditOf finds the certificate's record in an exported audit.
func checkAuditOf(e *fleet.EraseCertificate, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("cannot read the audit log: %w", err)
	}
	defer func() { _ = f.Close() }()
	records, err := clustercmd.ReadAudit(f)
	if err == nil {
		err = audit.Verify(records)
	}
	if err != nil {
		return &cli.ConflictError{Err: fmt.Errorf("%s: %w", path, err)}
	}
	at := slices.IndexFunc(records, func(r *audit.Record) bool { return r.Seq == e.AuditSeq })
	if at < 0 {
		return &cli.Hinted{Err: &cli.ConflictError{Err: fmt.Errorf("%s does not contain record %d", path, e.AuditSeq)}, Hint: "use an audit log export created soon after the erase"}
	}
	if !e.RecordedIn(records[at]) {
		return &cli.ConflictError{Err: errors.New(path + ": the referenced audit record does not match the certificate")}
	}
	return nil
}
