package powercmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/peoplecmd"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/hostlist"
)

// maxListed is the API's limit.
const maxListed = 4096

// factoryFlags are the flags of lpmos bmc discover for BMCs with factory settings.
type factoryFlags struct {
	listFile, newPasswordFile string
	columns                   []string
	enableIPMI                bool

	list []types.BMCPassword
}

func (f *factoryFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.listFile, "passwords", "", "send each BMC its own password from this delivery list, a CSV, .xlsx, YAML or JSON `file`")
	flags.StringArrayVar(&f.columns, "column", nil, "map a column of the delivery list, as `COLUMN=FIELD`; the fields are "+strings.Join(hostlist.DeliveryFields, ", "))
	flags.StringVar(&f.newPasswordFile, "new-password-file", "", "change each BMC's password to the first line of this `file`")
	flags.BoolVar(&f.enableIPMI, "enable-ipmi", false, "enable IPMI over LAN, which the console needs; this exposes BMC passwords to offline cracking")
}

func (f *discoverFlags) changesBMCs() bool {
	return !f.dryRun && (f.newPasswordFile != "" || f.enableIPMI)
}

func (f *discoverFlags) checkFactoryFlags(cmd *cobra.Command) error {
	given := cmd.Flags().Changed
	switch {
	case given("passwords") && f.listFile == "", given("new-password-file") && f.newPasswordFile == "":
		return errors.New("--passwords and --new-password-file require a file name")
	case f.all && (f.listFile != "" || f.newPasswordFile != "" || f.enableIPMI):
		return errors.New("--all cannot be combined with --passwords, --new-password-file or --enable-ipmi, which apply only to new BMCs")
	case f.listFile != "" && (f.file != "" || f.ask):
		return errors.New("specify only one of --passwords, --password-file and --ask-password")
	case f.listFile == "" && len(f.columns) > 0:
		return errors.New("--column requires --passwords")
	}
	return nil
}

// readFactoryFlags reads the delivery list and the new password.
func (f *discoverFlags) readFactoryFlags(cmd *cobra.Command, login *types.BMCLogin) (err error) {
	if err := f.checkFactoryFlags(cmd); err != nil {
		return &cli.UsageError{Err: err}
	}
	if f.listFile != "" {
		if err := f.readList(cmd); err != nil {
			return fmt.Errorf("cannot read the delivery list %s: %w", f.listFile, err)
		}
	}
	login.EnableIPMI = f.enableIPMI
	login.DryRun = f.dryRun
	if f.newPasswordFile == "" {
		return nil
	}
	login.NewPassword, err = peoplecmd.NewPassword(cmd, f.newPasswordFile, "New BMC password")
	if !utf8.ValidString(login.NewPassword) || strings.ContainsFunc(login.NewPassword, unicode.IsControl) {
		return fmt.Errorf("the password in %s has control characters or an unknown encoding; save the file as UTF-8", f.newPasswordFile)
	}
	return err
}

func (f *discoverFlags) readList(cmd *cobra.Command) error {
	in := cmd.InOrStdin()
	if f.listFile != "-" {
		file, err := os.Open(f.listFile)
		if err != nil {
			return err
		}
		defer func() { _ = file.Close() }()
		in = file
	}
	data, err := io.ReadAll(io.LimitReader(in, hostlist.MaxBytes+1))
	if err != nil {
		return err
	}
	delivery, err := hostlist.ReadDelivery(data, f.columns)
	if err != nil {
		return err
	}
	if len(delivery.BMCs) > maxListed {
		return fmt.Errorf("it has more than %d rows; split it", maxListed)
	}
	for _, warning := range delivery.Warnings {
		cli.Row(cmd.ErrOrStderr(), "warning: "+warning)
	}
	for _, b := range delivery.BMCs {
		if b.User == "" && f.user == "" {
			return fmt.Errorf("line %d has no BMC username; add it in a BMC User column, or use --user", b.Line)
		}
		f.list = append(f.list, types.BMCPassword{Line: b.Line, Serial: b.Serial, BMCMAC: b.BMCMAC, OtherMACs: b.OtherMACs,
			UUID: b.UUID, Address: b.Address, User: cmp.Or(b.User, f.user), Password: string(b.Password)})
	}
	return nil
}

// matchList has the node assign the rows of the delivery list, if there is one.
func (f *discoverFlags) matchList(cmd *cobra.Command, c *client.Client, d types.BMCDiscovery) (types.BMCDiscovery, error) {
	if f.list == nil {
		return d, nil
	}
	d, err := c.MatchBMCPasswords(cmd.Context(), d.ID, f.list)
	if lines := d.UnmatchedLines; len(lines) > 0 {
		shown := strings.ReplaceAll(strings.Trim(fmt.Sprint(lines[:min(len(lines), 40)]), "[]"), " ", ", ")
		if len(lines) > 40 {
			shown += ", …"
		}
		cli.Row(cmd.ErrOrStderr(), fmt.Sprintf("warning: no host matches %s of %s: %s", plain.Count(len(lines), "line"), f.listFile, shown))
	}
	for _, h := range d.Hosts {
		if h.HasListedPassword && f.newPasswordFile != "" {
			cli.Row(cmd.ErrOrStderr(), "warning: "+h.Machine+" keeps its factory password because its BMC is already assigned; "+
				"to change it, run lpmos machine bmc "+h.Machine+" --delete and repeat this command")
		}
	}
	return d, err
}

// checkMatches fails a run that has left hosts without a password while rows of the list are unused. Either alone is
// normal: a network has other BMCs, and a list covers other racks.
func (f *discoverFlags) checkMatches(d types.BMCDiscovery) error {
	if f.list == nil || f.scanOnly {
		return nil
	}
	unmatched, isContested := 0, false
	for _, h := range d.Hosts {
		isExcepted := slices.ContainsFunc(f.except, func(text string) bool { return namesHost(text, h) })
		if h.Line == 0 && h.Machine == "" && !isExcepted {
			unmatched++
			isContested = isContested || h.Ambiguous
		}
	}
	if unmatched == 0 || (len(d.UnmatchedLines) == 0 && !isContested) {
		return nil
	}
	return &cli.Hinted{Err: fmt.Errorf("skipped %s without a unique match in %s", plain.Count(unmatched, "host"), f.listFile),
		Hint: "see the table for details; if a BMC shows no serial number or MAC before login, add its address in a BMC IP column"}
}

// announceChanges precedes the confirmation of the hosts, which is the only one that the changes get.
func (f *discoverFlags) announceChanges(w io.Writer) {
	if !f.changesBMCs() {
		return
	}
	cli.Row(w)
	if f.newPasswordFile != "" {
		cli.Row(w, "The password of each host marked yes will be CHANGED to the one in "+f.newPasswordFile+" right after the login.")
		cli.Row(w, "Any device can claim to be a listed BMC, and would then learn the new password.")
	}
	if f.enableIPMI {
		warnOfIPMI(w)
	}
}

// loginAction completes "Type 40 to".
func (f *discoverFlags) loginAction(password string, hosts int) string {
	action := "send " + password + " to " + plain.Count(hosts, "host")
	if f.list != nil {
		action = "log in to " + plain.Count(hosts, "host") + " with the listed credentials"
	}
	switch {
	case !f.changesBMCs():
		return action
	case !f.enableIPMI:
		return action + " and change the password"
	case f.newPasswordFile == "":
		return action + " and enable IPMI"
	}
	return action + ", change the password and enable IPMI"
}

// awaitsChange reports whether a dry run cannot read a BMC that the real run will unlock.
func (f *discoverFlags) awaitsChange(b types.DiscoveredBMC) bool {
	return f.dryRun && f.newPasswordFile != "" && b.NeedsNewPassword
}

// unsaved says what it means that the results are not stored.
func (f *discoverFlags) unsaved() string {
	if f.changesBMCs() {
		return "nothing was stored, but any changes noted in the table remain; run discovery again to finish"
	}
	return "nothing was changed"
}

// interrupted explains an error that has ended the command after the logins began.
func (f *discoverFlags) interrupted(cmd *cobra.Command, err error) error {
	if f.changesBMCs() { // not a hint, because a lost connection and Ctrl-C have their own
		cli.Row(cmd.ErrOrStderr(), "warning: some BMCs may have been changed already; run the same command again to finish")
	}
	return err
}
