package installcmd

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// recommend replaces each piece of advice to prepare the image, in a review or in its error, and offers the one
// command that follows all of them. added are further flags that the command needs.
func (p *preparer) recommend(review *types.Review, failure error, added ...string) {
	var flags []string
	var image string
	for _, row := range rowsOf(*review, failure) {
		flags = append(flags, row.PrepareFlags...)
		image = cmp.Or(image, row.Image, row.Args["image"])
	}
	automatic := settings.AutomaticFlags(flags)
	purpose := "to prepare the image and review the install again"
	var commands [][]string
	switch {
	case len(automatic) > 0 && !p.enabled:
		commands = [][]string{p.command(added...)}
		p.advice = "; --prepare installs a copy of the image that is prepared with " + strings.Join(automatic, " ")
		who, _ := p.client.WhoAmI(p.cmd.Context()) // only the wording depends on it
		if cli.ClientOnly || who.Role != people.Admin {
			purpose = askAnAdmin
		}
		if p.allLackEraseData(rowsOf(*review, failure)) {
			purpose += " (also add --erase-data if the disks may be erased)"
		}
	case len(flags) > 0 && p.node.Standalone: // only the user can choose a package
		commands = p.commandsWithoutNode(image, flags)
		p.advice = "; add the missing package to the image"
	}
	if commands == nil {
		return
	}
	if p.node.JSON {
		var lines []string
		for _, words := range commands {
			lines = append(lines, strings.Join(words, " "))
		}
		p.advice += "; " + purpose + ": " + strings.Join(lines, " && ")
	} else {
		cli.OfferCommands(p.cmd, purpose, commands...)
	}
	replaceAdvice(review, failure, p.advice)
}

// command returns this install with --prepare. It has no --confirm, since its review will differ.
func (p *preparer) command(added ...string) []string {
	return cli.SameCommand(p.cmd, []string{"--dry-run", "--plan", "--confirm", "--prepare"}, append(added, "--prepare")...)
}

// commandsWithoutNode has root read the image from the user's cache and write a file, which the user then installs.
func (p *preparer) commandsWithoutNode(image string, flags []string) [][]string {
	img, _, err := cachedImage(p.cmd.Context(), p.client, image)
	dirs, noDirs := cli.FindStandaloneDirs()
	program, noProgram := os.Executable() // sudo has a PATH of its own
	if errors.Join(err, noDirs, noProgram) != nil {
		return nil
	}
	output := unusedFile(image + "-prepared")
	prepare := slices.Concat([]string{"sudo", cli.ShellQuoted(program), "image", "prepare",
		cli.ShellQuoted(images.ManifestFile(dirs.Images(), img.Digest))}, flags, []string{"--output", output})
	return [][]string{prepare, cli.SameCommand(p.cmd, []string{"--image", "--confirm"}, "--image", output)}
}

// replaceAdvice appends advice to the reason of each message that has one. The node sends a reason, which is the
// message without its own advice, only if that advice is to prepare the image.
func replaceAdvice(review *types.Review, failure error, advice string) {
	if advice == "" {
		return
	}
	refused, ok := errors.AsType[*client.Error](failure)
	if ok && refused.Reason != "" {
		refused.Detail = refused.Reason + advice
	}

	// Problems, warnings, concerns and lockouts repeat the texts of the notices.
	notices := [][]types.Notice{review.Notices}
	lists := [][]string{review.Warnings}
	for _, row := range review.Machines {
		notices = append(notices, row.Notices)
		lists = append(lists, row.Warnings, row.Concerns, row.WillFail, row.Lockout)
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
