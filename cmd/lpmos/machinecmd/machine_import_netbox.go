package machinecmd

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain/textfile"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/hostlist/netbox"
)

// netBoxFlags are the flags with which machine import reads NetBox's API instead of a file.
type netBoxFlags struct {
	url, tokenFile, caFile string
	filters                []string
}

func (f *netBoxFlags) addTo(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.url, "netbox", "", "import devices from the NetBox at this `URL` instead of a file")
	flags.StringVar(&f.tokenFile, "token-file", "", "read the NetBox API token from this `FILE`")
	flags.StringArrayVar(&f.filters, "filter", nil, "NetBox device filter, as `NAME=VALUE`; required with --netbox, and may be repeated")
	flags.StringVar(&f.caFile, "ca-file", "", "verify NetBox using only the CAs in this PEM `FILE`")
}

func (f *netBoxFlags) checkArgs(cmd *cobra.Command, args []string) error {
	var problem string
	switch {
	case f.url == "" && (f.tokenFile != "" || f.caFile != "" || len(f.filters) > 0):
		problem = "--token-file, --filter and --ca-file require --netbox"
	case f.url == "":
		return cli.Exactly(1, "a host list, or - for standard input")(cmd, args)
	case len(args) > 0:
		problem = "specify a host list or --netbox, not both"
	case cmd.Flags().Changed("column"), cmd.Flags().Changed("unknown-as-labels"):
		problem = "--column and --unknown-as-labels apply only to files, not to --netbox"
	case f.tokenFile == "":
		problem = "--netbox requires --token-file"
	case len(f.filters) == 0:
		problem = "--netbox requires a filter, because switches and PDUs are devices too; for example, add --filter role=server"
	default:
		return nil
	}
	return &cli.UsageError{Err: errors.New(problem)}
}

func (f *netBoxFlags) fetch(cmd *cobra.Command) (hostSource, error) {
	filters := url.Values{}
	for _, filter := range f.filters {
		name, value, _ := strings.Cut(filter, "=")
		if name == "" || strings.TrimSpace(value) == "" { // NetBox ignores an empty value
			return hostSource{}, &cli.UsageError{Err: fmt.Errorf("invalid filter %q; use NAME=VALUE, such as role=server", filter)}
		}
		filters.Add(name, value)
	}
	c, err := f.client()
	if err != nil {
		return hostSource{}, &cli.UsageError{Err: err}
	}
	list, err := c.Fetch(cmd.Context(), filters)
	if err != nil {
		// The cause is not wrapped, or a network error would be reported as the node's.
		failure := fmt.Errorf("cannot read NetBox, so nothing was imported: %s", err.Error())
		if _, isTLS := errors.AsType[*tls.CertificateVerificationError](err); isTLS {
			return hostSource{}, &cli.Hinted{Err: failure, Hint: "if NetBox's certificate is from a private CA, add --ca-file"}
		}
		return hostSource{}, failure
	}
	return hostSource{name: "NetBox's devices", list: io.NopCloser(bytes.NewReader(list.Bytes())), netBox: list}, nil
}

func (f *netBoxFlags) client() (*netbox.Client, error) {
	data, err := os.ReadFile(f.tokenFile)
	if err != nil { // without the path, which may be the token itself
		return nil, fmt.Errorf("cannot read the file in --token-file: %w", cli.Cause(err))
	}
	token, err := textfile.Decode("the token file", data)
	if err != nil {
		return nil, err
	}
	var roots *x509.CertPool
	if f.caFile != "" {
		pem, err := textfile.ReadFile(f.caFile)
		if err != nil {
			return nil, err
		}
		roots = x509.NewCertPool()
		if !roots.AppendCertsFromPEM([]byte(pem)) {
			return nil, fmt.Errorf("%s contains no PEM certificate", f.caFile)
		}
	}
	return netbox.NewClient(f.url, token, roots)
}

// rowName is the word for the number that identifies a row.
func (s hostSource) rowName() string {
	if s.netBox != nil {
		return "device"
	}
	return "line"
}

// annotate replaces the line numbers of a list that the user never saw with NetBox's device IDs.
func (s hostSource) annotate(result *types.HostImport) {
	if s.netBox == nil || len(result.Rows) != len(s.netBox.Devices) {
		return
	}
	for i, device := range s.netBox.Devices {
		row := &result.Rows[i]
		row.Line, row.Column = device.ID, ""
		row.Warnings = append(row.Warnings, device.Warnings...)
	}
}
