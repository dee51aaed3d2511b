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
	read, ended := a.read, error(nil)
	a.read = func(ctx context.Context) (line string, _ error) {
		if ended == nil { // a terminal reports its end only once, so another read would wait for ever
			line, ended = read(ctx)
		}
		return line, ended
	}
	if in != nil {
		if err := a.whichMachines(ctx, in); err != nil {
			return err
		}
	}
	if a.service.offerBackups && a.whetherToBackUp(ctx) {
		a.service.backupDir = defaultBackupDir
	}
	return ctx.Err()
}

// yesOrNo takes Enter and the end of the input for yes, which is the default that it shows.
func (a asker) yesOrNo(ctx context.Context, question string) bool {
	for range tries {
		_, _ = fmt.Fprint(a.out, question+" yes or no [yes]: ")
		answer, err := a.read(ctx)
		if err != nil {
			_, _ = fmt.Fprintln(a.out)
			return true
		}
		switch strings.ToLower(answer) {
		case "", "y", "yes":
			return true
		case "n", "no":
			return false
		}
	}
	return false
}

// whichMachines asks whether unknown machines netboot. They do if the input ends.
func (a asker) whichMachines(ctx context.Context, in *config.Interface) error {
	_, _ = fmt.Fprint(a.out, "\n  all     discover every machine that PXE boots; the first time, a machine with\n"+
		"          an OS waits in the agent for one minute, and nothing is erased\n"+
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
