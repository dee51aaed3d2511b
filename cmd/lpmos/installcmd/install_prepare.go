package installcmd

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// prepareCommand is the command that a node advises in a review. It is a stable command line, whatever words surround it.
var prepareCommand = regexp.MustCompile(`lpmos image prepare \S+ (--[a-z-]+(?: NAME)?)`)

// adaptPrepareAdvice replaces that command in a review, or in the error that came in its place, with commands that
// work without a node: root reads the image from the user's cache and writes a file, which the user then installs.
func adaptPrepareAdvice(node *cli.Node, cmd *cobra.Command, c *client.Client, image string, review *types.Review, failure error) {
	if !node.Standalone {
		return
	}
	refusals, warnings := reviewTexts(review, failure)
	texts := slices.Concat(refusals, warnings)
	flags := advisedFlags(texts)
	if len(flags) == 0 {
		return
	}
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

	const purpose = "to prepare the image on this computer, and install the result"
	var replacement string
	switch {
	case node.JSON:
		replacement = strings.Join(prepare, " ") + " && " + strings.Join(install, " ")
	case len(advisedFlags(refusals)) > 0:
		replacement = "the commands below"
		cli.OfferCommands(cmd, purpose, prepare, install)
	default: // the install can go ahead, so they have to come before the question
		replacement = "the commands above"
		cli.PrintCommands(cmd.ErrOrStderr(), "the image lacks something (see the warnings); "+purpose, prepare, install)
	}
	for _, text := range texts {
		*text = prepareCommand.ReplaceAllLiteralString(*text, replacement)
	}
}

func reviewTexts(review *types.Review, failure error) (refusals, warnings []*string) {
	var refused *client.Error
	if errors.As(failure, &refused) {
		refusals = append(refusals, &refused.Detail)
	}
	lists := [][]string{review.Warnings}
	for i, row := range review.Machines {
		refusals = append(refusals, &review.Machines[i].Problem)
		lists = append(lists, row.Warnings, row.Concerns)
	}
	for _, list := range lists {
		for i := range list {
			warnings = append(warnings, &list[i])
		}
	}
	return refusals, warnings
}

func advisedFlags(texts []*string) (flags []string) {
	for _, text := range texts {
		for _, match := range prepareCommand.FindAllStringSubmatch(*text, -1) {
			flags = append(flags, match[1])
		}
	}
	slices.Sort(flags)
	return slices.Compact(flags)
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
