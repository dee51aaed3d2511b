//go:build linux

package hostcmd

import (
	"context"
	"fmt"
	"strings"

	"github.com/lpmos/lpmos/appliance/config"
)

// serviceAnswers are the answers to lpmos setup that take effect once the node runs.
type serviceAnswers struct {
	offerBackups bool   // whether to ask for backupDir
	backupDir    string // empty for no scheduled backups
}

// askForService asks what only lpmos setup asks; in is nil if the node serves no network.
// Scripts answer by position and may stop after any answer, so a new question goes last.
func (a asker) askForService(ctx context.Context, in *config.Interface) error {
	if a.service == nil {
		return nil
	}
	read, failed := a.read, false
	a.read = func(ctx context.Context) (string, error) {
		line, err := read(ctx)
		failed = failed || err != nil
		return line, err
	}
	if err := a.askAboutMachines(ctx, in); err != nil {
		return err
	}
	if a.service.offerBackups && !failed && a.whetherToBackUp(ctx) {
		a.service.backupDir = defaultBackupDir
	}
	return ctx.Err()
}

// askAboutMachines asks which machines netboot.
func (a asker) askAboutMachines(ctx context.Context, in *config.Interface) error {
	if in == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	if err := a.whichMachines(ctx, in); err != nil {
		return err
	}
	if in.Mode == "dhcp" {
		in.PermanentLeaseTime = "7d"
		_, _ = fmt.Fprintln(a.out, "If all nodes are down, installed machines keep their IP addresses for 7 days.")
	}
	return nil
}

// yesOrNo takes Enter for yes, and the end of the input for no.
func (a asker) yesOrNo(ctx context.Context, question string) (yes, inputEnded bool) {
	for range tries {
		_, _ = fmt.Fprint(a.out, question+" yes or no [yes]: ")
		answer, err := a.read(ctx)
		if err != nil {
			_, _ = fmt.Fprintln(a.out)
			return false, true
		}
		switch strings.ToLower(answer) {
		case "", "y", "yes":
			return true, false
		case "n", "no":
			return false, false
		}
	}
	return false, false
}

// whichMachines asks whether unknown machines netboot. They do if the input ends.
func (a asker) whichMachines(ctx context.Context, in *config.Interface) error {
	_, _ = fmt.Fprint(a.out, "\n"+sbatNotice+"Choose listed (only_listed) to protect such servers.\n")
	_, _ = fmt.Fprint(a.out, "\n  all     discover every machine that PXE boots; the first time, a machine with\n"+
		"          an OS waits in the agent for ten minutes, and nothing is erased\n"+
		"  listed  only machines that you add or import; choose this if production\n          servers PXE boot on this network\n\n")
	err := a.question(ctx, "Which machines should this node netboot?", "all", func(answer string) bool {
		in.OnlyListed = answer == "listed"
		return in.OnlyListed || answer == "all"
	})
	if err == errNoAnswer { // after wrong answers it comes wrapped, and stays an error
		return nil
	}
	return err
}
