package main

import (
	"errors"
	"net/http"
	"regexp"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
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
	"lpmos pool":                "docs/pools.md",
	"lpmos machine allocate":    "docs/pools.md",
	"lpmos machine extend":      "docs/pools.md",
	"lpmos machine return":      "docs/pools.md",
	"lpmos machine history":     "docs/history.md",
	"lpmos batch pause":         "docs/rolling.md",
	"lpmos batch resume":        "docs/rolling.md",
	"lpmos expectation":         "docs/checks.md",
	"lpmos export":              "docs/site.md",
	"lpmos firmware-ca":         "docs/firmware.md",
	"lpmos image":               "docs/images.md",
	"lpmos image catalog":       "docs/catalog.md",
	"lpmos image fits":          "docs/image-fits.md",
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
	"lpmos erase":               "docs/erase.md",
	"lpmos machine known-hosts": "docs/first-boot.md",
	"lpmos machine export":      "docs/host-lists.md",
	"lpmos machine import":      "docs/host-lists.md",
	"lpmos machine list":        "docs/filter.md",
	"lpmos machine power":       "docs/power.md",
	"lpmos machine medium":      "docs/medium.md",
	"lpmos machine record":      "docs/recordings.md",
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
	named := pageInMessage.FindString(err.Error() + " " + cli.HintOf(err))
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
