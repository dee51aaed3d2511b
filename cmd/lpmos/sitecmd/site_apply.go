package sitecmd

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/imagecmd"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/site"
)

// applying is one run of lpmos apply.
type applying struct {
	paths                   []string
	dryRun, prune, exitCode bool
	allowUnencrypted        bool
	partial                 bool
	allowRisky, refuseRisky bool

	confirmed map[string]bool // the cautions that the user has seen and accepted
	risksHash string          // of the latest check, once all of its cautions are confirmed

	cmd    *cobra.Command
	client *client.Client
	source *site.Source
}

func ApplyCommand(node *cli.Node) *cobra.Command {
	a := applying{confirmed: map[string]bool{}}
	cmd := &cobra.Command{Use: "apply -f FILE|DIR", Short: "Apply configuration from YAML",
		Long: "Updates the cluster to match site files, such as the output of lpmos export. Directories are searched\n" +
			"recursively for *.yaml and *.yml files. All files are validated before any change is made.\n\n" +
			"Removing a field from an object clears that field. Objects that are not in the files are kept unless\n" +
			"you use --prune. This command never erases disks or changes power states. Machines whose\n" +
			"installed settings differ from their presets are only reported as drifted.\n\n" +
			"Changes marked with ! can lose data or weaken a safeguard. They must be confirmed at a prompt or with\n" +
			"--allow-risky. Otherwise the command changes nothing, and exits with 5.\n\n" +
			"With --exit-code, the command exits with 7 if there are differences. Drift does not count.",
		Example: "  # See what would change\n" +
			"  lpmos apply -f site.yaml --dry-run\n" +
			"  # Apply the changes, and remove objects that are not in the files\n" +
			"  lpmos apply -f site/ --prune\n" +
			"  # Detect manual changes to the cluster, for example in a nightly job\n" +
			"  lpmos apply -f site/ --prune --dry-run --exit-code",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 || len(a.paths) == 0 {
				return &cli.UsageError{Err: errors.New("specify each site file or directory with -f")}
			}
			if a.allowRisky && a.refuseRisky {
				return &cli.UsageError{Err: errors.New("specify either --allow-risky or --refuse-risky, not both")}
			}
			if a.partial && !a.dryRun {
				return &cli.UsageError{Err: errors.New("--partial requires --dry-run")}
			}
			return nil
		},
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			a.cmd, a.client = cmd, c
			report, err := a.run()
			if err != nil {
				return err
			}
			for _, gap := range a.source.Gaps {
				report.Notes = append(report.Notes, gap.String())
			}
			if node.JSON {
				err = cli.PrintJSON(cmd.OutOrStdout(), report)
			} else {
				showSiteWarnings(cmd.ErrOrStderr(), a.source, report)
				_, err = io.WriteString(cli.Folded(cmd.OutOrStdout()), siteReportText(report))
			}
			if a.dryRun && !a.partial && len(report.Changes) > 0 {
				node.OfferCommand(cmd, riskConfirmation(report)...)
			}
			if err == nil && a.exitCode && len(report.Changes) > 0 {
				return &cli.ExitStatus{Code: cli.ExitDiffers}
			}
			return err
		})}
	flags := cmd.Flags()
	flags.StringArrayVarP(&a.paths, "file", "f", nil, "site `file` or directory, or - for standard input; may be repeated")
	flags.BoolVar(&a.dryRun, "dry-run", false, "show the differences without applying them")
	flags.BoolVar(&a.exitCode, "exit-code", false, "exit with code 7 if there are differences")
	flags.BoolVar(&a.prune, "prune", false, "remove objects that are not in the site files; affects only object kinds that appear in the files")
	flags.BoolVar(&a.partial, "partial", false, "with --dry-run, skip BMC settings and webhooks, so that the operator role is enough")
	flags.BoolVar(&a.allowRisky, "allow-risky", false, "apply changes that are marked with ! without asking")
	flags.BoolVar(&a.refuseRisky, "refuse-risky", false, "exit with code 5 if any change is marked with !, without asking; also in a dry run")
	flags.BoolVar(&a.allowUnencrypted, "allow-unencrypted", false, imagecmd.AllowUnencryptedHelp)
	return cmd
}

// run has the node check everything, then brings it what it lacks, and only then applies the site.
func (a *applying) run() (report types.SiteReport, err error) {
	if err := a.read(); err != nil {
		return report, &cli.Hinted{Err: &cli.UsageError{Err: err}, Hint: nothingChanged}
	}
	checked, err := a.check()
	if err != nil {
		return report, err
	}
	checked.DryRun = a.dryRun
	if a.dryRun || len(checked.Changes) == 0 {
		return checked, nil
	}
	report, err = a.bringAndCommit(checked)
	if err != nil {
		return report, err
	}
	report.Changes = append(importsOf(checked), report.Changes...)
	return report, nil
}

// check is the dry run.
func (a *applying) check() (types.SiteReport, error) {
	options := client.SiteOptions{DryRun: true, Prune: a.prune, Partial: a.partial, RefuseRisky: a.refuseRisky}
	checked, err := a.client.ApplySite(a.cmd.Context(), &a.source.Site, options)
	if err != nil {
		return checked, a.placed(err, nothingChanged)
	}
	mistakes := a.checkUploads(checked.Needs)
	if !a.dryRun { // fail before any image is imported
		for _, secret := range checked.MissingSecrets {
			mistakes = append(mistakes, site.Mistake{Place: a.source.PlaceOf(secret.Path), Text: strings.Map(cli.Harmless, secret.Text)})
		}
	}
	if len(mistakes) > 0 {
		return checked, &cli.Hinted{Err: &cli.UsageError{Err: mistakes}, Hint: nothingChanged}
	}
	removed := slices.IndexFunc(checked.Changes, func(c types.SiteChange) bool { return c.Action == shared.SiteRemove })
	if len(a.source.Gaps) == 0 {
		return checked, nil
	}
	if removed < 0 {
		a.prune = false // nor may anything go that appears after this look
		return checked, nil
	}
	first := checked.Changes[removed]
	lines := []string{fmt.Sprintf("--prune would remove %s %s, but the site files may be incomplete:", first.Kind, first.Name)}
	for _, gap := range a.source.Gaps {
		lines = append(lines, strings.Map(cli.Harmless, gap.String()))
	}
	return checked, &cli.Hinted{Err: &cli.UsageError{Err: errors.New(strings.Join(lines, "\n"))}, Hint: nothingChanged}
}

// bringAndCommit imports again if another apply has replaced or pruned an image meanwhile. Imports can take hours,
// so they do not wait for their turn, and giving up would leave this site's images in the other site. It also
// starts over if the cautions have changed since the check, and asks about new ones.
func (a *applying) bringAndCommit(checked types.SiteReport) (types.SiteReport, error) {
	const tries = 3
	for try := 1; ; try++ {
		if err := a.confirmRisks(checked); err != nil {
			return types.SiteReport{}, err
		}
		for _, need := range checked.Needs {
			if err := a.bring(need); err != nil {
				return types.SiteReport{}, &cli.Hinted{Err: fmt.Errorf("%s: %w", a.source.PlaceOf(need.Path), err), Hint: onlyImagesChanged}
			}
		}
		report, err := a.commit()
		if client.StatusOf(err) != http.StatusConflict || try == tries {
			return report, a.placed(err, onlyImagesChanged)
		}
		again, checkErr := a.check()
		if checkErr != nil {
			return report, a.placed(err, onlyImagesChanged)
		}
		if len(again.Needs) == 0 && again.RisksHash == checked.RisksHash {
			return report, err
		}
		checked = again
	}
}

// importsOf returns the changes that imports bring about, and that the node no longer sees afterwards.
func importsOf(checked types.SiteReport) []types.SiteChange {
	imported := map[string]bool{}
	for _, need := range checked.Needs {
		imported[imageNameOf(need)] = true
	}
	return slices.DeleteFunc(checked.Changes, func(c types.SiteChange) bool { return c.Kind != "image" || !imported[c.Name] })
}

const (
	nothingChanged    = "nothing was changed"
	onlyImagesChanged = "imported images were kept, and nothing else was changed; run the command again to continue"
)

func (a *applying) read() (err error) {
	a.source, err = site.Read(a.paths, a.cmd.InOrStdin())
	if err != nil {
		return err
	}
	if mistakes := append(a.source.Resolve(os.Getenv), a.measureFiles()...); len(mistakes) > 0 {
		return mistakes
	}
	return nil
}

// placed gives the mistakes that the node has found their places in the files.
func (a *applying) placed(err error, hint string) error {
	refusal, is := errors.AsType[*client.Error](err)
	if !is || len(refusal.Errors) == 0 {
		return err
	}
	var mistakes site.Mistakes
	for _, e := range refusal.Errors {
		mistakes = append(mistakes, site.Mistake{Place: a.source.PlaceOf(strings.TrimPrefix(e.Location, "body.")), Text: strings.Map(cli.Harmless, e.Message)})
	}
	refusal.Detail = mistakes.Error()
	if client.StatusOf(err) == http.StatusConflict {
		hint += "; update the site files or, if these changes are intended, apply with --allow-risky"
	}
	return &cli.Hinted{Err: refusal, Hint: hint}
}
