//go:build linux

package hostcmd

import (
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/doctor"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/images/bootimage"
	"github.com/lpmos/lpmos/images/bootimage/builder"
)

// sbatNotice explains the one lasting change that booting the agent makes.
const sbatNotice = "Under Secure Boot, booting the agent raises a machine's SBAT level. An OS with\n" +
	"an outdated GRUB or shim then stops booting, even if no install was approved.\n" +
	"To recover, disable Secure Boot, update GRUB and shim, and enable it again.\n" +
	"See docs/secure-boot.md.\n"

// warnOfSBAT says nothing unless an interface offers the agent to unknown machines.
func warnOfSBAT(w io.Writer, interfaces []config.Interface) {
	open := doctor.OpenToUnknownMachines(interfaces)
	if len(open) == 0 {
		return
	}
	_, _ = fmt.Fprintf(w, "warning: any unknown machine that PXE boots on %s will boot the agent.\n%s"+
		"To protect running servers, set only_listed: true for that interface.\n\n", strings.Join(open, " or "), sbatNotice)
}

var sbatDate = regexp.MustCompile(`^[0-9]{10}$`)

// checkSBATDates checks the values of --accept-sbat-level before minutes are spent on a build.
func checkSBATDates(dates []string) error {
	for _, date := range dates {
		if !sbatDate.MatchString(date) {
			return &cli.UsageError{Err: fmt.Errorf("--accept-sbat-level %q: must be a ten-digit SBAT level, such as %s", date, bootimage.SBATLevel)}
		}
	}
	return nil
}

func sbatLevelHint(changed *builder.SBATLevelError) string {
	return "once the bootloaders of your servers and images meet that level, run lpmos boot-image build --accept-sbat-level " + changed.Level.Date +
		"; to keep the expected level, import the release's boot image with lpmos boot-image import FILE (see docs/secure-boot.md)"
}
