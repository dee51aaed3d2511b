package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

func showUserDataFlag(cmd *cobra.Command, whole *bool) {
	cmd.Flags().BoolVar(whole, "show-user-data", false, "print the whole user data and network file")
}

// showSettings shows who gets access to a machine, and how it is reached. s is nil for viewers.
func showSettings(w io.Writer, s *types.SettingsView, whole bool) {
	if s == nil {
		return
	}
	if len(s.Keys) == 0 {
		row(w, "ssh key", "none")
	}
	for _, key := range s.Keys {
		text := key.Fingerprint + " " + key.Comment
		if key.InUserData {
			text += " (in the user data)"
		}
		row(w, "ssh key", text)
	}
	showStorageSettings(w, s.Mirror, s.Data, s.OldData)
	optionalRows(w, "erase others", string(s.EraseOthers))
	showFastBootSetting(w, s.FastBoot)
	proseRow(w, "log in as", s.Login)
	row(w, "network", s.NetworkText)
	if whole {
		optionalRows(w, " ", s.NetworkConfig)
		optionalRows(w, "user data", s.UserData)
		return
	}
	if s.UserData != "" {
		row(w, "user data", fmt.Sprintf("%s, %s; --show-user-data prints it", plain.Count(len(s.UserData), "byte"), userDataGist(s.UserData)))
		optionalRows(w, " ", s.UserDataNote)
	}
}

// showStorageSettings prints data disks as --data takes them.
func showStorageSettings(w io.Writer, mirror bool, data []fleet.DataDisks, old fleet.OldData) {
	if mirror {
		row(w, "mirror", "yes")
	}
	for _, d := range data {
		row(w, "data", view.DataText(d))
	}
	optionalRows(w, "old data", string(old))
}

func showFastBootSetting(w io.Writer, asked bool) {
	if asked {
		row(w, "fast boot", "where it is possible")
	}
}

// userDataGist quotes only a header. The first line of other files may hold keys and tokens.
func userDataGist(userData string) string {
	format := wire.FormatOf(userData)
	if format != wire.FormatCloudInit && format != wire.FormatInclude {
		return string(format)
	}
	first, _, _ := strings.Cut(userData, "\n")
	return fmt.Sprintf("beginning %.60q", first)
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
			row(w, " ")
			row(w, "FOR", strings.Join(names, ", "))
			row(w, "image", s.Image)
		}
		if s.Preset != review.Preset {
			optionalRows(w, "preset", s.Preset)
		}
		showSettings(w, &s, whole)
		for _, note := range s.Notes {
			proseRow(w, "note", note)
		}
	}
}
