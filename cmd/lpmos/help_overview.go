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
	{"up", "Run a node (the provisioning server) in this terminal", true},
	{"setup", "Run a node as a systemd service", true},
	{"login-link", "Open the dashboard: print a sign-in link for your browser", true},
	{"image", "Import and manage OS images", false},
	{"machine", "List machines, control their power and open consoles", false},
	{"install", "Install an OS on machines", false},
	{"reinstall", "Reinstall machines using their saved settings", false},
	{"erase", "Wipe the disks of machines", false},
	{"status", "Show node and cluster health", false},
	{"doctor", "Diagnose network boot problems", true},
	{"lab", "Try LPMOS on a virtual rack, without hardware", true},
}

// The overview's short versions of Getting Started, for a Linux host and for a client.
const (
	quickStart = `sudo lpmos up
# In a second terminal, after you PXE boot a machine:
sudo lpmos machine list
sudo lpmos install MACHINE --image debian-13 --ssh-keys id_ed25519.pub --wait`

	clientQuickStart = `# The dashboard is at the same address: https://10.0.0.1:8080
lpmos login 10.0.0.1:8080
# After you PXE boot a machine on the node's network:
lpmos machine list
lpmos install MACHINE --image debian-13 --ssh-keys id_ed25519.pub --wait`
)

func addHelpCommand(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	subcommand(root, "help").Flags().BoolP("all", "a", false, "show the full reference: all commands, flags and exit codes")
}

// showsOverview reports whether the help for cmd is the one-screen overview instead of the full page.
func showsOverview(cmd *cobra.Command) bool { return !cmd.HasParent() && !wantsAll(cmd) }

func wantsAll(cmd *cobra.Command) bool {
	all, _ := subcommand(cmd.Root(), "help").Flags().GetBool("all") // addHelpCommand defines the flag
	return all
}

func overviewText(root *cobra.Command, p *helpPage) string {
	const summaryColumn = 14
	p.prose(root.Short + ".")
	p.line(p.strong("Usage:") + " lpmos COMMAND [flags]")
	p.section("Available Commands")
	for _, c := range everydayCommands {
		if c.linuxOnly && cli.ClientOnly {
			continue
		}
		p.entry("  "+c.name, summaryColumn, c.summary)
	}
	p.section("Getting Started")
	if cli.ClientOnly {
		p.examples(clientQuickStart)
	} else {
		p.examples(quickStart)
	}
	p.flow("", "", "Run 'lpmos help --all' for all commands, or 'lpmos COMMAND --help' for details.")
	return p.text.String()
}
