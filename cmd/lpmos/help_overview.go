package main

import (
	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

// everydayCommands are listed by lpmos --help, which must fit a 24x80 terminal. Each summary is one line.
var everydayCommands = []struct {
	name, summary string
	linuxOnly     bool
}{
	{"up", "Run a node (the provisioning server) in this terminal; start here", true},
	{"setup", "Run a node as a systemd service", true},
	{"login", "Sign in to a node", false},
	{"image", "Import and manage OS images", false},
	{"machine", "List machines, control their power and open consoles", false},
	{"install", "Install an OS on machines", false},
	{"reinstall", "Reinstall machines using their saved settings", false},
	{"erase", "Wipe the disks of machines", false},
	{"watch", "Follow boot and install progress", false},
	{"status", "Show node and cluster health", false},
	{"doctor", "Diagnose network boot problems", true},
	{"node", "Manage cluster nodes", false},
	{"lab", "Try LPMOS on a virtual rack, without hardware", true},
}

func addHelpCommand(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	subcommand(root, "help").Flags().BoolP("all", "a", false, "list all commands, global flags and exit codes")
}

// showsOverview reports whether the help for cmd is the one-screen overview instead of the full page.
func showsOverview(cmd *cobra.Command) bool {
	if cmd.HasParent() {
		return false
	}
	all, _ := subcommand(cmd, "help").Flags().GetBool("all") // addHelpCommand defines the flag
	return !all
}

func overviewText(root *cobra.Command, p *helpPage) string {
	const summaryColumn = 13
	p.prose(root.Short + ".")
	p.line("")
	p.line(p.strong("Usage:") + " lpmos COMMAND [flags]")
	p.section("Available Commands")
	for _, c := range everydayCommands {
		if c.linuxOnly && cli.ClientOnly {
			continue
		}
		p.entry("  "+c.name, summaryColumn, c.summary)
	}
	p.line("")
	p.flow("", "", "Run 'lpmos help --all' for the full command list and a getting started guide.")
	p.flow("", "", commandHelpHint(root))
	return p.text.String()
}
