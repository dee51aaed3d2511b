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
	"lpmos":                      "docs/tutorial.md",
	"lpmos api":                  "docs/api.md#calling-the-api",
	"lpmos apply":                "docs/site.md",
	"lpmos audit":                "docs/access.md#the-audit-log",
	"lpmos backup":               "docs/cluster.md#back-up",
	"lpmos batch":                "docs/installing.md",
	"lpmos bmc":                  "docs/power.md#discover-a-racks-bmcs",
	"lpmos bmc-network":          "docs/power.md",
	"lpmos boot-file":            "docs/profiles.md",
	"lpmos boot-image":           "docs/firmware.md#the-boot-image",
	"lpmos completion":           "docs/command-line.md",
	"lpmos config":               "docs/install.md#change-the-configuration",
	"lpmos doctor":               "docs/troubleshooting.md#check-the-node",
	"lpmos pool":                 "docs/pools.md",
	"lpmos machine allocate":     "docs/pools.md",
	"lpmos machine reassign":     "docs/pools.md",
	"lpmos machine extend":       "docs/pools.md",
	"lpmos machine return":       "docs/pools.md",
	"lpmos machine firmware":     "docs/firmware-versions.md",
	"lpmos machine bios":         "docs/bios.md",
	"lpmos machine raid":         "docs/hardware-raid.md",
	"lpmos machine cancel-job":   "docs/hardware-raid.md#cancel-a-change",
	"lpmos machine history":      "docs/checks.md#what-changed-in-a-machine",
	"lpmos batch pause":          "docs/installing.md#rolling-reinstalls",
	"lpmos batch resume":         "docs/installing.md#rolling-reinstalls",
	"lpmos erase":                "docs/erase.md",
	"lpmos expectation":          "docs/checks.md",
	"lpmos export":               "docs/site.md",
	"lpmos firmware-ca":          "docs/firmware.md",
	"lpmos image":                "docs/images.md",
	"lpmos image catalog":        "docs/images.md#from-the-catalog",
	"lpmos image fits":           "docs/images.md#check-that-an-image-will-boot",
	"lpmos image capture":        "docs/capture.md",
	"lpmos image prepare":        "docs/images.md#prepare-an-image",
	"lpmos image register":       "docs/cluster.md#unregistered-images",
	"lpmos image unregistered":   "docs/cluster.md#unregistered-images",
	"lpmos install":              "docs/installing.md",
	"lpmos inventory":            "docs/inventory.md#ansible",
	"lpmos lab":                  "docs/lab.md",
	"lpmos lease":                "docs/network.md",
	"lpmos login":                "docs/access.md",
	"lpmos login-link":           "docs/access.md",
	"lpmos machine":              "docs/inventory.md",
	"lpmos machine bmc":          "docs/power.md",
	"lpmos machine boot":         "docs/profiles.md",
	"lpmos machine certificate":  "docs/erase.md#erase-certificates",
	"lpmos machine check":        "docs/checks.md",
	"lpmos machine console":      "docs/power.md#consoles",
	"lpmos machine known-hosts":  "docs/first-boot.md",
	"lpmos machine recovery-key": "docs/encryption.md#the-recovery-key",
	"lpmos machine replace":      "docs/replace.md",
	"lpmos machine export":       "docs/inventory.md#export",
	"lpmos machine import":       "docs/inventory.md#import-a-host-list",
	"lpmos machine list":         "docs/command-line.md#filters",
	"lpmos machine power":        "docs/power.md",
	"lpmos machine medium":       "docs/without-pxe.md#boot-from-an-iso",
	"lpmos machine record":       "docs/troubleshooting.md#record-a-machines-hardware",
	"lpmos network":              "docs/network.md#change-network-settings",
	"lpmos node":                 "docs/cluster.md",
	"lpmos policy":               "docs/safeguards.md",
	"lpmos preset":               "docs/installing.md#presets",
	"lpmos profile":              "docs/profiles.md",
	"lpmos recover":              "docs/cluster.md#recover",
	"lpmos reinstall":            "docs/installing.md#reinstall",
	"lpmos restore":              "docs/runbook.md#restore",
	"lpmos session":              "docs/access.md",
	"lpmos setup":                "docs/install.md",
	"lpmos setup-code":           "docs/access.md",
	"lpmos sso":                  "docs/access.md#single-sign-on",
	"lpmos status":               "docs/monitoring.md",
	"lpmos support":              "docs/troubleshooting.md#report-a-problem",
	"lpmos task":                 "docs/concepts.md#the-statuses-of-a-task",
	"lpmos token":                "docs/access.md",
	"lpmos unit":                 "docs/install.md",
	"lpmos up":                   "docs/install.md",
	"lpmos user":                 "docs/access.md",
	"lpmos user tie":             "docs/access.md#single-sign-on",
	"lpmos user untie":           "docs/access.md#single-sign-on",
	"lpmos watch":                "docs/troubleshooting.md#why-a-machine-does-not-boot",
	"lpmos webhook":              "docs/api.md#webhooks",
	"lpmos whoami":               "docs/access.md",
}

// pageOfCommand returns the manual page for a command or its group, or "". Subcommands do not inherit the root command's
// page, which is the tutorial.
func pageOfCommand(cmd *cobra.Command) string {
	page := commandPages[cmd.CommandPath()]
	if page == "" && cmd.HasParent() && cmd.Parent().HasParent() {
		return pageOfCommand(cmd.Parent())
	}
	return page
}

// pageOfError returns the manual page that an error mentions. If it mentions none and the node rejected the request, the
// page is chosen from the response and the command.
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
