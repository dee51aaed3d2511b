//go:build linux

package imagecmd

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/images/capture"
)

// showCaptureReview prints what a capture will do. access says who can read the image.
func showCaptureReview(w io.Writer, source string, r capture.Review, access string) {
	list := func(label string, items []string) {
		if len(items) > 0 {
			cli.Row(w, label, strings.Join(firstOf(items, 40), ", "))
		}
	}
	cli.Row(w, "source", source+", "+r.OS)
	cli.Row(w, "size", fmt.Sprintf("%s in %d files, on a disk image of %s", cli.Size(uint64(r.FileBytes)), r.Files, cli.Size(uint64(r.ImageBytes))))
	cli.OptionalRows(w, "partitions", strings.Join(r.Partitions, "\n"))
	list("merged into /", r.Merged)
	if len(r.SplitFlags) > 0 {
		cli.Row(w, " ", "for separate partitions, add "+strings.Join(r.SplitFlags, " "))
	}
	label := "left out"
	for _, group := range append([]capture.LeftOut{{Reason: "volumes", Paths: r.LeftOutVolumes}}, r.LeftOut...) {
		if len(group.Paths) == 0 {
			continue
		}
		if group.Reason == capture.ReasonKey {
			showLeftOutKeys(w, label, group)
		} else {
			cli.Row(w, label, group.Reason+": "+strings.Join(firstOf(group.Paths, 40), ", "))
		}
		label = " "
	}
	if len(r.ResetHomes) > 0 {
		cli.Row(w, "homes", "Hidden files and snap are replaced with those of /etc/skel. To keep a home's settings, "+
			"with any saved passwords and tokens, add:")
		var flags []string
		for _, home := range r.ResetHomes {
			flags = append(flags, "--keep "+cli.ShellQuoted(home))
		}
		for _, flag := range firstOf(flags, 40) {
			cli.Row(w, " ", flag)
		}
	}
	list("kept", r.Kept)
	list("edited", r.Edited)
	cli.Row(w, "added", strings.Join(append(slices.Clone(r.AddedPackages), "first-boot settings", "a generic initramfs"), ", "))
	list("secrets?", r.PossibleSecrets)
	cli.Row(w, "other secrets", "No list of secrets is complete. Leave out any others with --exclude.")
	cli.OptionalRows(w, "logins", strings.Join(captureLogins(r), "\n"))
	cli.Row(w, "readers", access)
	for _, warning := range r.Warnings {
		cli.Row(w, "warning", warning)
	}
	cli.Row(w, "trust", "The machine's programs will run as root on this host. Capture only machines that you trust.")
}

// showLeftOutKeys names every file, because any of them may be one that a service needs.
func showLeftOutKeys(w io.Writer, label string, group capture.LeftOut) {
	cli.Row(w, label, group.Reason+": A service that needs one of these will not start on a clone. "+
		"Give each clone its own in the user data, or share one with --keep FILE.")
	for _, name := range group.Paths {
		cli.Row(w, " ", "  "+name)
	}
}

func captureLogins(r capture.Review) []string {
	lines := []string{r.DefaultUser + ", with the SSH keys of the install. cloud-init creates this account with passwordless sudo, " +
		"and does not give those keys to root."}
	if len(r.KeyAccounts) > 0 {
		lines = append(lines, strings.Join(firstOf(r.KeyAccounts, 40), ", ")+", with the authorized_keys of this machine.")
	}
	accounts := strings.Join(firstOf(r.PasswordAccounts, 40), ", ")
	switch {
	case accounts == "":
		return append(lines, "No local account has a password, so nobody can log in at a clone's console with one.")
	case r.PasswordsLocked:
		return append(lines, "All passwords are locked ("+accounts+"), so nobody can log in at a clone's console with a local password. "+
			"To keep them, add --keep /etc/shadow.")
	}
	return append(lines, accounts+", with the passwords of this machine.")
}

// firstOf shortens a long list, and says so.
func firstOf(items []string, limit int) []string {
	if len(items) <= limit {
		return items
	}
	return append(slices.Clone(items[:limit]), fmt.Sprintf("and %d more", len(items)-limit))
}
