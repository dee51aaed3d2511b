//go:build linux

package hostcmd

import (
	"fmt"
	"regexp"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/images/bootimage"
	"github.com/lpmos/lpmos/images/bootimage/builder"
)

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
