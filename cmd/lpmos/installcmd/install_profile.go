package installcmd

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
)

const profileHelp = "With --profile, the installer of a boot profile writes the OS instead. A setting that the profile cannot pass to its " +
	"installer is refused. --wait fails if the installer stays silent, but does not cancel its task."

// applyImageOrProfile lets each of the two flags replace the other's setting.
func (s *settingsFlags) applyImageOrProfile(cmd *cobra.Command, to *fleet.Settings) error {
	switch {
	case s.given.Image != "" && s.given.Profile != "":
		return &cli.UsageError{Err: errors.New("--image cannot be combined with --profile, whose installer writes the OS")}
	case s.given.Image != "":
		to.Profile = ""
		to.AlsoDisks = nil
	case s.given.Profile != "":
		to.Image = ""
	}
	setIfGiven(cmd, "image", &to.Image, s.given.Image)
	setIfGiven(cmd, "profile", &to.Profile, s.given.Profile)
	disks := slices.DeleteFunc(slices.Clone(s.given.AlsoDisks), func(disk string) bool { return disk == "" })
	setIfGiven(cmd, "also-disk", &to.AlsoDisks, disks)
	return nil
}

// refuseImageFlags refuses the flags that need an image, unless profile is empty.
func refuseImageFlags(cmd *cobra.Command, profile string) error {
	switch {
	case profile == "":
	case cmd.Flags().Changed("ssh"):
		return &cli.UsageError{Err: fmt.Errorf("--ssh cannot install profile %s, because an installer boots from the network; "+
			"use --restart instead of --ssh, or specify --image", profile)}
	case isOn(cmd, "prepare"):
		return &cli.UsageError{Err: fmt.Errorf("--prepare changes an image, but profile %s runs an installer; omit --prepare", profile)}
	}
	return nil
}

func errCannotWait(profile string) error {
	return &cli.Hinted{Err: &cli.UsageError{Err: fmt.Errorf("--wait cannot tell whether the install succeeds, because profile %s does not report; nothing was changed", profile)},
		Hint: "omit --wait, or have the installed OS send a POST request to {{up}}"}
}

// profileIn returns the profile in an image field, which has the text of Settings.Source. It is empty for an image
// and for a list.
func profileIn(image string) string {
	name, isProfile := strings.CutPrefix(image, "profile ")
	if !isProfile || !plain.ValidName(name) {
		return ""
	}
	return name
}

func showImage(w io.Writer, image string) {
	if name := profileIn(image); name != "" {
		cli.Row(w, "profile", name)
		return
	}
	cli.Row(w, "image", image)
}
