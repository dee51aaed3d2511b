package installcmd

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/cloudinit"
)

func showUserDataFlag(cmd *cobra.Command, whole *bool) {
	cmd.Flags().BoolVar(whole, "show-user-data", false, "print the full user data and network configuration file")
}

// showSettings shows who gets access to a machine, and how it is reached. s is nil for viewers.
func showSettings(w io.Writer, s *types.SettingsView, whole bool) {
	if s == nil {
		return
	}
	if len(s.Keys) == 0 {
		cli.Row(w, "ssh key", "none")
	}
	for _, key := range s.Keys {
		text := key.Fingerprint + " " + key.Comment
		if key.InUserData {
			text += " (in the user data)"
		}
		cli.Row(w, "ssh key", text)
	}
	showStorageSettings(w, s.Mirror, s.Data, s.OldData)
	cli.OptionalRows(w, "erase others", string(s.EraseOthers))
	showFastBootSetting(w, s.FastBoot)
	cli.Row(w, "log in as", s.Login)
	cli.Row(w, "network", s.NetworkText)
	if whole {
		cli.VerbatimRows(w, " ", s.NetworkConfig)
		cli.VerbatimRows(w, "user data", s.UserData)
		return
	}
	if s.UserData != "" {
		cli.Row(w, "user data", fmt.Sprintf("%s, %s; use --show-user-data to view", plain.Count(len(s.UserData), "byte"), userDataGist(s.UserData)))
		cli.OptionalRows(w, " ", s.UserDataNote)
	}
}

// showStorageSettings prints data disks as --data takes them.
func showStorageSettings(w io.Writer, mirror bool, data []fleet.DataDisks, old fleet.OldData) {
	if mirror {
		cli.Row(w, "mirror", "yes")
	}
	for _, d := range data {
		cli.Row(w, "data", view.DataText(d))
	}
	cli.OptionalRows(w, "old data", string(old))
}

func showFastBootSetting(w io.Writer, asked bool) {
	if asked {
		cli.Row(w, "fast boot", "where supported")
	}
}

// userDataGist quotes only a header. The first line of other files may hold keys and tokens.
func userDataGist(userData string) string {
	format := wire.FormatOf(userData)
	if format != wire.FormatCloudInit && format != wire.FormatInclude {
		return string(format)
	}
	var names []string
	for _, f := range cloudinit.Split(userData) {
		names = append(names, strconv.Quote(f.Name))
	}
	if len(names) > 1 {
		return "combines " + strings.Join(names, ", ")
	}
	first, _, _ := strings.Cut(userData, "\n")
	return fmt.Sprintf("starts with %.60q", first)
}

// showReviewSettings shows each set of settings once, with its machines if there are several sets.
func showReviewSettings(w io.Writer, review types.Review, whole bool) {
	for _, s := range review.Settings {
		if len(review.Settings) > 1 {
			var names []string
			for _, m := range review.Machines {
				if m.SettingsHash == s.Hash {
					names = append(names, m.Name)
				}
			}
			cli.Row(w, " ")
			cli.Row(w, "FOR", strings.Join(names, ", "))
			showImage(w, s.Image)
		}
		if s.Preset != review.Preset {
			cli.OptionalRows(w, "preset", s.Preset)
		}
		showSettings(w, &s, whole)
		for _, note := range s.Notes {
			cli.Row(w, "note", note)
		}
	}
}
