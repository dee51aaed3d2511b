package clustercmd

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func AuditCommand(node *cli.Node) *cobra.Command {
	var filter client.AuditFilter
	cmd := &cobra.Command{Use: "audit", Short: "Show the audit log, newest records first", Args: cobra.NoArgs,
		Example: `  # What happened to a machine in the last week
  lpmos audit --machine web-01 --since 7d
  # Who erased what
  lpmos audit --search erase`,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) (err error) {
			filter.Machine, err = cli.WholeMachineID(cmd.Context(), c, filter.Machine)
			if err != nil {
				return err
			}
			filter.Batch, err = cli.WholeBatchID(cmd.Context(), c, filter.Batch)
			if err != nil {
				return err
			}
			all, err := c.SearchAudit(cmd.Context(), filter)
			if err != nil {
				return err
			}
			err = node.Print(cmd.OutOrStdout(), all, func(w io.Writer) {
				cli.Header(w, "WHEN", "INDEX", "WHAT")
				for _, r := range all {
					cli.Row(w, cli.When(r.At), r.Index, r.What)
				}
			})
			if n := len(all); n > 0 && n == filter.Limit && all[n-1].Seq > 1 && !node.JSON {
				_, _ = fmt.Fprintf(cli.Notes(cmd), "hint: --before %d shows older records\n", all[n-1].Seq)
			}
			return err
		})}
	f := cmd.Flags()
	f.StringVar(&filter.By, "by", "", "show only actions by this `user` or API token")
	f.StringVar(&filter.Machine, "machine", "", "show only records about this machine (ID, name, MAC or serial number)")
	f.StringVar(&filter.Batch, "batch", "", "show only records about the batch with this `ID`")
	f.StringVar(&filter.Text, "search", "", "show only records that contain these `words`")
	f.StringSliceVar(&filter.Kinds, "kind", nil, "show only these `kinds` of records (user.created) or subjects (user,token); see lpmos audit kinds")
	f.Var(periodFlag{at: &filter.Since}, "since", "show only records since this date, time or age: 2026-03-01, \"2026-03-01 14:30\", 12h, 7d")
	f.Var(periodFlag{at: &filter.Until, isEnd: true}, "until", "show only records before this time or age, or through the end of this date")
	f.Uint64Var(&filter.Before, "before", 0, "show only records before this sequence `number`, for paging")
	f.IntVar(&filter.Limit, "limit", 200, "maximum number of records, up to 10,000")
	cmd.AddCommand(auditExport(node), auditVerify(node), auditKinds(node))
	return cmd
}

func auditKinds(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "kinds", Short: "List the record kinds that --kind accepts", Args: cobra.NoArgs,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			summary, err := c.AuditSummary(cmd.Context())
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), summary.Kinds, func(w io.Writer) {
				for _, kind := range summary.Kinds {
					cli.Row(w, kind)
				}
			})
		})}
}

func auditExport(node *cli.Node) *cobra.Command {
	var force, stored bool
	cmd := &cobra.Command{Use: "export FILE", Short: "Export the audit log to a file, one JSON record per line", Args: cli.Exactly(1, "an output file, or - for standard output"),
		Long: "Exports the audit log, oldest record first. Each record includes the hash of the previous record, so you can use an export, or just its last " +
			"hash, to prove later that the log was not modified up to that point.",
		Example: `  lpmos audit export audit.ndjson`,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			export := c.ExportAudit
			if stored {
				export = c.ExportStoredAudit
			}
			if args[0] == "-" {
				return export(cmd.Context(), cmd.OutOrStdout())
			}
			// The file is opened last, so that a failed download leaves an earlier export as it is.
			var records bytes.Buffer
			if err := export(cmd.Context(), &records); err != nil {
				return err
			}
			flags := os.O_CREATE | os.O_WRONLY | os.O_EXCL
			if force {
				flags = os.O_CREATE | os.O_WRONLY | os.O_TRUNC
			}
			f, err := os.OpenFile(args[0], flags, 0o600)
			if errors.Is(err, fs.ErrExist) {
				return &cli.Hinted{Err: &cli.ConflictError{Err: fmt.Errorf("%s already exists; nothing was written", args[0])}, Hint: "choose a different filename, or use --force to overwrite the file"}
			}
			if err != nil {
				return fmt.Errorf("failed to export the audit log: %w", err)
			}
			_, err = records.WriteTo(f)
			if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
				return err
			}
			return node.Done(cmd.OutOrStdout(), "exported", args[0])
		})}
	cmd.Flags().BoolVar(&force, "force", false, "overwrite the file if it exists")
	cmd.Flags().BoolVar(&stored, "stored", false, "export audit records as stored, without the human-readable descriptions that the hash chain does not cover")
	return cmd
}

// maxAuditLine is longer than any record.
const maxAuditLine = 1 << 20

func auditVerify(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "verify FILE", Short: "Check an audit log export for modified, removed or reordered records", Args: cli.Exactly(1, "a file written by lpmos audit export"),
		Example: `  lpmos audit verify audit.ndjson`,
		RunE: func(cmd *cobra.Command, args []string) error {
			f, err := os.Open(args[0])
			if err != nil {
				return fmt.Errorf("cannot read the audit log: %w", err)
			}
			defer func() { _ = f.Close() }()
			records, err := ReadAudit(f)
			if err == nil {
				err = audit.Verify(records)
			}
			if err != nil {
				return &cli.ConflictError{Err: fmt.Errorf("%s: %w", args[0], err)}
			}
			warnOfOtherWording(cmd.ErrOrStderr(), records)
			last := ""
			if n := len(records); n > 0 {
				last = records[n-1].Hash
			}
			return node.Print(cmd.OutOrStdout(), map[string]any{"records": len(records), "last": last}, func(w io.Writer) {
				cli.Row(w, "records", len(records))
				cli.Row(w, "intact", "the hash chain is valid")
				if unbroken := audit.Unbroken(records); len(unbroken) < len(records) {
					cli.Row(w, "complete since", cli.When(unbroken[0].At)+"; before that, the node kept only "+lastingRecords)
				}
				cli.Row(w, "last hash", last)
			})
		}}
}

// lastingRecords names the records that are kept longer than the others.
const lastingRecords = "records about users, tokens, policy and machine protection"

// warnOfOtherWording names the sentences that this version would not write. The chain does not cover them.
func warnOfOtherWording(w io.Writer, records []*audit.Record) {
	for _, r := range records {
		if now := r.Sentence(); r.What != "" && r.What != now {
			_, _ = fmt.Fprintf(cli.Folded(w), "warning: the description of record %d is %q in the file, but %q in this version\n", r.Seq, r.What, now)
		}
	}
}

func ReadAudit(in io.Reader) (records []*audit.Record, err error) {
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, maxAuditLine)
	for n := 1; lines.Scan(); n++ {
		dec := json.NewDecoder(bytes.NewReader(lines.Bytes()))
		dec.DisallowUnknownFields() // an unknown field could not be verified
		var line types.AuditLine
		if err := dec.Decode(&line); err != nil {
			return nil, fmt.Errorf("line %d is not an audit record: %w", n, err)
		}
		r, err := line.Stored()
		if err != nil {
			return nil, err
		}
		records = append(records, r)
	}
	return records, lines.Err()
}
