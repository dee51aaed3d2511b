package main

import (
	"context"
	"errors"
	"io"
	"net/http"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Pages of the manual are named here as in messages, by their files, so that a test finds them.
var pageInMessage = regexp.MustCompile(`\bdocs/[a-z-]+\.md(#[\w-]+)?`)

// commandPages says which page explains a command and its subcommands.
var commandPages = map[string]string{
	"lpmos":                     "docs/tutorial.md",
	"lpmos api":                 "docs/command-line.md#calling-the-api",
	"lpmos apply":               "docs/site.md",
	"lpmos audit":               "docs/audit.md",
	"lpmos backup":              "docs/backup.md",
	"lpmos batch":               "docs/batches.md",
	"lpmos bmc":                 "docs/bmc-discovery.md",
	"lpmos bmc-network":         "docs/power.md",
	"lpmos boot-file":           "docs/profiles.md",
	"lpmos boot-image":          "docs/boot-image.md",
	"lpmos completion":          "docs/command-line.md",
	"lpmos config":              "docs/configuration.md",
	"lpmos doctor":              "docs/doctor.md",
	"lpmos expectation":         "docs/checks.md",
	"lpmos export":              "docs/site.md",
	"lpmos firmware-ca":         "docs/firmware.md",
	"lpmos image":               "docs/images.md",
	"lpmos image catalog":       "docs/catalog.md",
	"lpmos image prepare":       "docs/image-prepare.md",
	"lpmos install":             "docs/batches.md",
	"lpmos inventory":           "docs/host-lists.md",
	"lpmos lab":                 "docs/lab.md",
	"lpmos lease":               "docs/network.md",
	"lpmos login":               "docs/access.md",
	"lpmos login-link":          "docs/access.md",
	"lpmos machine":             "docs/machines.md",
	"lpmos machine bmc":         "docs/power.md",
	"lpmos machine boot":        "docs/profiles.md",
	"lpmos machine certificate": "docs/certificates.md",
	"lpmos machine check":       "docs/checks.md",
	"lpmos machine console":     "docs/console.md",
	"lpmos machine erase":       "docs/erase.md",
	"lpmos machine export":      "docs/host-lists.md",
	"lpmos machine import":      "docs/host-lists.md",
	"lpmos machine list":        "docs/filter.md",
	"lpmos machine power":       "docs/power.md",
	"lpmos node":                "docs/cluster.md",
	"lpmos policy":              "docs/machines.md#what-protects-data",
	"lpmos preset":              "docs/presets.md",
	"lpmos profile":             "docs/profiles.md",
	"lpmos recover":             "docs/backup.md",
	"lpmos reinstall":           "docs/reinstall.md",
	"lpmos restore":             "docs/backup.md",
	"lpmos session":             "docs/access.md",
	"lpmos setup":               "docs/install.md",
	"lpmos setup-code":          "docs/access.md",
	"lpmos sso":                 "docs/sso.md",
	"lpmos status":              "docs/monitoring.md",
	"lpmos support":             "docs/support.md",
	"lpmos task":                "docs/concepts.md#the-statuses-of-a-task",
	"lpmos token":               "docs/access.md",
	"lpmos unit":                "docs/install.md",
	"lpmos up":                  "docs/install.md",
	"lpmos user":                "docs/access.md",
	"lpmos user tie":            "docs/sso.md",
	"lpmos user untie":          "docs/sso.md",
	"lpmos watch":               "docs/not-booting.md",
	"lpmos webhook":             "docs/webhooks.md",
	"lpmos whoami":              "docs/access.md",
}

// pageOfCommand returns the page of a command or of its group, or "". The tutorial is only the root's.
func pageOfCommand(cmd *cobra.Command) string {
	page := commandPages[cmd.CommandPath()]
	if page == "" && cmd.HasParent() && cmd.Parent().HasParent() {
		return pageOfCommand(cmd.Parent())
	}
	return page
}

// pageOfError returns the page that an error names or, if the node has refused, that of the command.
func pageOfError(cmd *cobra.Command, err error) string {
	named := pageInMessage.FindString(err.Error() + " " + hintOf(err))
	var refusal *client.Error
	if named != "" || !errors.As(err, &refusal) {
		return named
	}
	switch refusal.Status {
	case http.StatusForbidden:
		return "docs/access.md#roles"
	case http.StatusConflict, http.StatusPreconditionFailed, http.StatusUnprocessableEntity:
		return pageOfCommand(cmd)
	}
	return ""
}

func pageOfStall(id string) string { return "docs/not-booting.md#" + id }

// pageOfMachine returns the page that explains what is wrong with a machine, or "".
func pageOfMachine(m types.Machine) string {
	switch {
	case m.IDConflict != "":
		return "docs/machine-records.md#one-machine-or-two"
	case m.Stall != nil:
		return pageOfStall(m.Stall.ID)
	case m.Power.Problem != "":
		return "docs/power.md#when-it-fails"
	case m.Storage.Degraded():
		return "docs/lost-disks.md"
	}
	return ""
}

// pageOfStatus returns the page that explains what is wrong with the nodes or their networks, or "".
func pageOfStatus(problems []string, cluster *types.ClusterView) string {
	switch {
	case len(problems) > 0:
		return "docs/doctor.md#cluster"
	case cluster != nil && len(cluster.Alarms) > 0:
		return "docs/doctor.md#alarms"
	}
	return ""
}

// pointToManual adds to a command's result where to read a page, unless the result is JSON.
func (n *nodeFlags) pointToManual(cmd *cobra.Command, page string) {
	if !n.json {
		pointToManual(cmd, cmd.OutOrStdout(), page)
	}
}

// pointToManual tells a person at a terminal where to read a page. Programs' output stays as it is.
func pointToManual(cmd *cobra.Command, w io.Writer, page string) {
	if page != "" && isTerminal(w) {
		row(w, "manual: "+manualAddress(cmd, page))
	}
}

// manualAddress says where the node that a command works with serves a page.
func manualAddress(cmd *cobra.Command, page string) string {
	path := "/manual/" + strings.Replace(strings.TrimPrefix(page, "docs/"), ".md", "", 1)
	dashboard := knownDashboard(cmd.Root())
	if dashboard == "" {
		return path + " on the dashboard of any node"
	}
	return dashboard + path
}

// knownDashboard returns the address of the node that was named, signed in to, or runs on this host.
// Only that last one is asked anything. It returns "" rather than guess.
func knownDashboard(root *cobra.Command) string {
	node := &nodeFlags{root: root, url: root.Flag("node").Value.String()}
	c, err := node.client()
	switch {
	case err != nil:
		return ""
	case c.Local():
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		return dashboardOf(ctx, c)
	case node.url == "" && c.Address() == defaultNode:
		return ""
	}
	return c.Address()
}
