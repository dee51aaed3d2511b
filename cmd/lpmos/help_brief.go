package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

// --help teaches one way to do each job. The full reference, which is lpmos help --all and the man pages, has
// everything that briefPages leave out.

// briefPage says what a command's --help keeps of its full page.
type briefPage struct {
	paragraphs, examples int    // the first so many; 0 for all
	omitsSection         string // of flags, except those in flags
	flags                string // without omitsSection, the only ones, if there are any
	omitsCommand         string
	note                 string // says where the rest is
}

const (
	networkFlagsNote = "For static IPs, bonds and VLANs, see 'lpmos preset add --help'."
	configFlagsNote  = "The node's settings are read from the file in --config."

	everydayInstallFlags = "select preset dry-run erase-data restart confirm wait image profile ssh-keys user-data disk json help "
)

var briefPages = map[string]briefPage{
	"install":          {paragraphs: 2, examples: 3, flags: everydayInstallFlags + "follow names mirror prepare ssh standalone", note: networkFlagsNote},
	"reinstall":        {paragraphs: 3, examples: 3, flags: everydayInstallFlags + "any-contents at-a-time ready", note: networkFlagsNote},
	"machine allocate": {omitsSection: cli.NetworkFlagsTitle, note: networkFlagsNote},
	"task create":      {omitsSection: cli.NetworkFlagsTitle, note: networkFlagsNote},
	"doctor":           {omitsSection: cli.ConfigFlagsTitle, flags: "interface", note: configFlagsNote},
	"support":          {omitsSection: cli.ConfigFlagsTitle, note: configFlagsNote},
	"config show":      {omitsSection: cli.ConfigFlagsTitle, note: configFlagsNote},
	"config check":     {omitsSection: cli.ConfigFlagsTitle, note: configFlagsNote},
	"machine":          {omitsCommand: "address"},
	"machine export":   {paragraphs: 1},
}

// briefOf returns the zero briefPage, which leaves nothing out, for a full page.
func (p *helpPage) briefOf(cmd *cobra.Command) briefPage {
	if !p.brief {
		return briefPage{}
	}
	return briefPages[cli.SubcommandPath(cmd)]
}

func (p *helpPage) omitsFlag(cmd *cobra.Command, f *pflag.Flag) bool {
	page := p.briefOf(cmd)
	switch {
	case !p.brief || slices.Contains(strings.Fields(page.flags), f.Name):
		return false
	case f.Name == "standalone" && cmd.InheritedFlags().Lookup(f.Name) != nil: // the parent command's help lists it
		return true
	case page.omitsSection != "":
		return flagTitle(cmd, f) == page.omitsSection
	}
	return page.flags != ""
}

// firstParts returns the text before the nth separator, or all of it if n is 0.
func firstParts(text, separator string, n int) string {
	parts := strings.Split(text, separator)
	if n == 0 || n > len(parts) {
		return text
	}
	return strings.Join(parts[:n], separator)
}
