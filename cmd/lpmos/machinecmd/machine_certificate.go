package machinecmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/certificate"
	"github.com/lpmos/lpmos/ui/namerange"
)

func machineCertificate(node *cli.Node) *cobra.Command {
	var number uint64
	var output string
	cmd := &cobra.Command{Use: "certificate MACHINE|--number N", Short: "Get a machine's signed erase certificate as HTML or JSON",
		Long: "Outputs a machine's latest erase certificate as printable HTML, or as JSON with --json. In a terminal, the HTML file " +
			"is saved in the current directory.\n\n" +
			"Specify the machine by name, ID, MAC address, serial number, asset tag or disk serial number. This also works for machines " +
			"that were removed from the inventory.\n\n" +
			"For TLS certificates, see lpmos node certificates and lpmos machine bmc --trust-certificates.",
		Example: "  lpmos machine certificate web-1 --output web-1.html\n  lpmos machine certificate S4EVNX0M --json > web-1.json",
		Args: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("number") {
				return cli.Exactly(0, "a machine or --number, not both")(cmd, args)
			}
			return cli.Exactly(1, "one machine (name, ID or serial number) or a disk serial number; for multiple certificates, use lpmos machine certificate export")(cmd, args)
		},
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			extension := strings.ToLower(filepath.Ext(output))
			if extension == ".pdf" {
				return &cli.Hinted{Err: &cli.UsageError{Err: errors.New("PDF is not supported; certificates are available as HTML or JSON")},
					Hint: "save the certificate as .html and print it from a browser; keep the HTML file, because the printout is not signed"}
			}
			if len(args) == 1 {
				newest, err := newestCertificate(cmd, c, args[0])
				if err != nil {
					return err
				}
				number = newest.Number
			}
			asJSON := node.JSON || extension == ".json"
			file, err := c.CertificateFile(cmd.Context(), number, !asJSON)
			if err != nil {
				return err
			}
			summary, err := c.CertificateSummary(cmd.Context(), number)
			if err != nil {
				return err
			}
			warnings := warnOfCaveats(cmd, summary)
			return deliverCertificate(node, cmd, file, output, warnings)
		})}
	cmd.Flags().Uint64Var(&number, "number", 0, "certificate `number`, from lpmos machine certificate list")
	cmd.Flags().StringVarP(&output, "output", "o", "", "output `file`; a .json extension selects JSON")
	cmd.AddCommand(certificateList(node), certificateExport(node), certificateVerify(node))
	return cmd
}

// newestCertificate refuses where the newest could be taken for more than it is.
func newestCertificate(cmd *cobra.Command, c *client.Client, word string) (types.CertificateSummary, error) {
	var none types.CertificateSummary
	if strings.TrimSpace(word) == "" {
		return none, &cli.UsageError{Err: errors.New("the machine name is empty")}
	}
	list, err := findCertificates(cmd.Context(), c, word)
	if err != nil {
		return none, err
	}
	if len(list.Certificates) == 0 {
		hint := "certificates are issued when an erase finishes; to see them all, run lpmos machine certificate list"
		return none, &cli.Hinted{Err: cli.NotFound("no certificate found for %q%s", word, droppedCertificates(list)), Hint: hint}
	}
	newest := list.Certificates[0]
	switch {
	case list.Ambiguous:
		return none, &cli.Hinted{Err: &cli.ConflictError{Err: fmt.Errorf("%q matches certificates from more than one machine", word)},
			Hint: "specify the machine's serial number, or use --number with a number from lpmos machine certificate list"}
	case newest.Result == fleet.ResultNone:
		return none, &cli.Hinted{Err: &cli.ConflictError{Err: fmt.Errorf("machine %s has no certificate for its last erase: no disk was erased", newest.Machine.Name)},
			Hint: fmt.Sprintf("to see the result for each disk, run lpmos machine certificate --number %d", newest.Number)}
	}
	return newest, nil
}

// findCertificates lets the node look for the word first, since it also knows the machines that were forgotten.
func findCertificates(ctx context.Context, c *client.Client, word string) (types.CertificateList, error) {
	list, err := c.Certificates(ctx, word)
	if err != nil || len(list.Certificates) > 0 {
		return list, err
	}
	complete := cli.WholeMachineID
	if shared.IsIDPrefix(word, cli.BatchIDs) {
		complete = cli.WholeBatchID
	}
	id, err := complete(ctx, c, word)
	if err != nil || id == word {
		return list, err
	}
	return c.Certificates(ctx, id)
}

// listCertificates is findCertificates for a word that may be a range, which can include forgotten machines.
func listCertificates(cmd *cobra.Command, c *client.Client, word string) (types.CertificateList, error) {
	ctx := cmd.Context()
	list, err := findCertificates(ctx, c, word)
	if len(list.Certificates) > 0 || !cli.IsRange(ctx, c, word) {
		return list, err
	}
	names, err := namerange.Expand(word)
	if err != nil {
		return list, &cli.UsageError{Err: err}
	}
	var all []types.CertificateSummary
	for _, name := range names {
		list, err = c.Certificates(ctx, name)
		if err != nil {
			return list, err
		}
		if len(list.Certificates) == 0 {
			if _, err := c.Machine(ctx, name); err != nil {
				return list, err
			}
			cli.Row(cmd.ErrOrStderr(), "warning: machine "+name+" has no certificate")
		}
		all = append(all, list.Certificates...)
	}
	slices.SortFunc(all, func(a, b types.CertificateSummary) int { return cmp.Compare(b.Number, a.Number) })
	all = slices.CompactFunc(all, func(a, b types.CertificateSummary) bool { return a.Number == b.Number })
	list.Certificates = append([]types.CertificateSummary{}, all...) // never null in JSON
	return list, nil
}

func droppedCertificates(list types.CertificateList) string {
	if list.Dropped == 0 {
		return ""
	}
	return fmt.Sprintf(" (%d discarded because the cluster keeps at most %d certificates)", list.Dropped, list.Limit)
}

// deliverCertificate writes the file where it was asked for, and says what it holds.
func deliverCertificate(n *cli.Node, cmd *cobra.Command, file []byte, path string, warnings []string) error {
	read, err := certificate.Read(file)
	if err != nil {
		return fmt.Errorf("cannot read the node's response: %w", err)
	}
	e := &read.File.Certificate
	if path == "" && !n.JSON && cli.IsTerminal(cmd.OutOrStdout()) {
		path = certificate.FileName(e, "html")
	}
	if path == "" || path == "-" {
		if e.Result != fleet.ResultSanitized {
			_, _ = fmt.Fprintln(cli.Notes(cmd), "warning:", certificate.Statement(e))
		}
		_, err := cmd.OutOrStdout().Write(file)
		return err
	}
	if err := saveCertificate(path, file); err != nil {
		return err
	}
	return n.Print(cmd.OutOrStdout(), map[string]any{"saved": path, "number": e.Number, "result": e.Result, "warnings": warnings}, func(w io.Writer) {
		showCertificate(w, e)
		cli.Row(w, "saved", path)
	})
}

// saveCertificate never replaces a file that holds something else.
func saveCertificate(path string, file []byte) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_EXCL, 0o644)
	if errors.Is(err, fs.ErrExist) {
		there, _ := readCertificateFile(path)
		if bytes.Equal(there, file) {
			return nil
		}
		return &cli.Hinted{Err: &cli.ConflictError{Err: fmt.Errorf("%s already exists with different contents", path)}, Hint: "use a different filename, or move the existing file"}
	}
	if err != nil {
		return fmt.Errorf("cannot save the certificate: %w", err)
	}
	_, err = f.Write(file)
	return errors.Join(err, f.Sync(), f.Close())
}

func showCertificate(w io.Writer, e *fleet.EraseCertificate) {
	cli.Row(w, "number", fmt.Sprintf("%d, %s", e.Number, strings.ToLower(certificate.Title(e))))
	cli.Row(w, "machine", cli.JoinWords(e.Machine.Name, e.Machine.Serial))
	cli.Row(w, "ended", cli.When(e.EndedAt))
	cli.Row(w, "result", certificate.Statement(e))
	for _, disks := range [][]fleet.CertifiedDisk{certificate.NotErased(e), e.Erased} {
		for _, d := range disks {
			cli.Row(w, "disk", fmt.Sprintf("%s (%s)  %s", d.String(), cli.Size(d.SizeBytes), certificate.Outcome(d)))
		}
	}
	for _, place := range e.NotReached {
		cli.Row(w, "not reached", place)
	}
}

func certificateList(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "list [MACHINE|DISK|BATCH]", Short: "List erase certificates, newest first", Args: cobra.MaximumNArgs(1),
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			list, err := listCertificates(cmd, c, strings.Join(args, ""))
			if err != nil {
				return err
			}
			if list.Dropped > 0 {
				_, _ = fmt.Fprintf(cli.Notes(cmd), "warning: the list is incomplete%s\n", droppedCertificates(list))
			}
			return node.Print(cmd.OutOrStdout(), list.Certificates, func(w io.Writer) {
				cli.Header(w, "NUMBER", "ENDED", "MACHINE", "SERIAL", "METHOD", "RESULT", "DISKS", "SINCE THEN")
				for _, e := range list.Certificates {
					cli.Row(w, e.Number, cli.When(e.EndedAt), e.Machine.Name, e.Machine.Serial, e.Method, e.Result,
						fmt.Sprintf("%d of %d", e.Erased, e.Erased+e.NotErased), sinceErase(e))
				}
			})
		})}
}

func sinceErase(e types.CertificateSummary) string {
	var events []string
	if e.Caveat != nil {
		events = append(events, string(e.Caveat.Kind))
	}
	if e.Forgotten {
		events = append(events, "forgotten")
	}
	return strings.Join(events, ",")
}

// warnOfCaveats names each certificate that may not be true of the disks now, and returns what it has said.
func warnOfCaveats(cmd *cobra.Command, all ...types.CertificateSummary) []string {
	warnings := []string{}
	for _, e := range all {
		if e.Caveat == nil {
			continue
		}
		warning := fmt.Sprintf("%s (certificate %d of %s)", certificate.Warning(e.Caveat), e.Number, e.Machine.Name)
		cli.Row(cmd.ErrOrStderr(), "warning: "+warning)
		warnings = append(warnings, warning)
	}
	return warnings
}

func certificateExport(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "export DIR [MACHINE|DISK|BATCH]", Short: "Export erase certificates to a directory as HTML and JSON", Args: cobra.RangeArgs(1, 2),
		Example: `  lpmos machine certificate export certificates
  # Export the certificates for one machine
  lpmos machine certificate export certificates web-01
  # Export them for a range of machines
  lpmos machine certificate export certificates 'web-[01-12]'`,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			dir, word := args[0], strings.Join(args[1:], "")
			list, err := listCertificates(cmd, c, word)
			if err != nil {
				return err
			}
			if word != "" && len(list.Certificates) == 0 {
				return cli.NotFound("no certificate found for %q%s", word, droppedCertificates(list))
			}
			if err := os.MkdirAll(dir, 0o755); err != nil {
				return fmt.Errorf("cannot export certificates: %w", err)
			}
			warnings := warnOfCaveats(cmd, list.Certificates...)
			for _, e := range list.Certificates {
				for _, extension := range []string{"html", "json"} {
					file, err := c.CertificateFile(cmd.Context(), e.Number, extension == "html")
					if err != nil {
						return err
					}
					name := certificate.FileName(&fleet.EraseCertificate{Number: e.Number, Machine: e.Machine}, extension)
					if err := saveCertificate(filepath.Join(dir, name), file); err != nil {
						return err
					}
				}
			}
			return node.Print(cmd.OutOrStdout(), map[string]any{"exported": len(list.Certificates), "dir": dir, "warnings": warnings}, func(w io.Writer) {
				cli.Row(w, "exported "+plain.Count(len(list.Certificates), "certificate")+" to "+dir)
			})
		})}
}
