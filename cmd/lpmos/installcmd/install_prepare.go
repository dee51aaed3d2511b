package installcmd

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// adaptPrepareAdvice replaces the advice to prepare an image, in a review or in its error, with commands that
// work without a node: root reads the image from the user's cache and writes a file, which the user then installs.
func adaptPrepareAdvice(node *cli.Node, cmd *cobra.Command, c *client.Client, image string, review *types.Review, failure error) {
	if !node.Standalone {
		return
	}
	flags, isRefused := advisedFlags(review, failure)
	if len(flags) == 0 {
		return
	}
	allowsLockout, _ := cmd.Flags().GetBool("allow-lockout")
	isRefused = isRefused || (!allowsLockout && len(review.Machines[0].Lockout) > 0)
	img, _, err := cachedImage(cmd.Context(), c, image)
	dirs, noDirs := cli.FindStandaloneDirs()
	program, noProgram := os.Executable() // sudo has a PATH of its own
	if errors.Join(err, noDirs, noProgram) != nil {
		return
	}
	output := unusedFile(image + "-prepared")
	prepare := slices.Concat([]string{"sudo", cli.ShellQuoted(program), "image", "prepare",
		cli.ShellQuoted(images.ManifestFile(dirs.Images(), img.Digest))}, flags, []string{"--output", output})
	install := cli.SameCommand(cmd, []string{"--image", "--os", "--os-version", "--confirm"}, "--image", output)

	const purpose = "to prepare the image on this computer and then install it"
	var replacement string
	switch {
	case node.JSON:
		replacement = strings.Join(prepare, " ") + " && " + strings.Join(install, " ")
	case isRefused:
		replacement = "the commands below"
		cli.OfferCommands(cmd, purpose, prepare, install)
	default: // the install can go ahead, so they have to come before the question
		replacement = "the commands above"
		cli.PrintCommands(cmd.ErrOrStderr(), "the image is missing components (see the warnings); "+purpose, prepare, install)
	}
	replaceAdvice(review, failure, "; prepare the image with "+replacement)
}

// replaceAdvice appends advice to the reason of each message that has one. The node sends a reason, which is the
// message without its own advice, only if that advice is to prepare the image.
func replaceAdvice(review *types.Review, failure error, advice string) {
	refused, ok := errors.AsType[*client.Error](failure)
	if ok && refused.Reason != "" {
		refused.Detail = refused.Reason + advice
	}

	// Problems, warnings, concerns and lockouts repeat the texts of the notices.
	notices := [][]types.Notice{review.Notices}
	lists := [][]string{review.Warnings}
	for _, row := range review.Machines {
		notices = append(notices, row.Notices)
		lists = append(lists, row.Warnings, row.Concerns, row.Lockout)
	}
	replaced := map[string]string{}
	for _, list := range notices {
		for i, n := range list {
			if n.Reason != "" {
				replaced[n.Text] = n.Reason + advice
				list[i].Text = replaced[n.Text]
			}
		}
	}
	for _, list := range lists {
		for i, text := range list {
			list[i] = cmp.Or(replaced[text], text)
		}
	}
	for i, row := range review.Machines {
		review.Machines[i].Problem = cmp.Or(replaced[row.Problem], row.Problem)
	}
}

// advisedFlags is for the one machine of a standalone install.
func advisedFlags(review *types.Review, failure error) (flags []string, isRefused bool) {
	var refused *client.Error
	if errors.As(failure, &refused) {
		return refused.PrepareFlags, true
	}
	if len(review.Machines) == 0 {
		return nil, false
	}
	row := review.Machines[0]
	return row.PrepareFlags, row.PlanHash == ""
}

// unusedFile names a raw image in the current directory. lpmos image prepare overwrites nothing.
func unusedFile(base string) string {
	name := "./" + base + ".raw"
	for n := 2; ; n++ {
		_, err := os.Lstat(name)
		if err != nil {
			return name
		}
		name = fmt.Sprintf("./%s-%d.raw", base, n)
	}
}
