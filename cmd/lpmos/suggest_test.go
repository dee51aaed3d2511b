package main

import (
	"bytes"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

func TestMistakesLeadToTheRightCommand(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"logs -f":     "journalctl -u lpmos",
		"start":       "sudo lpmos setup",
		"serve":       "lpmos up",
		"stop":        "systemctl stop lpmos",
		"restart":     "systemctl restart lpmos",
		"health":      "lpmos status",
		"upgrade":     "one node at a time",
		"ps":          "lpmos machine list",
		"show":        "lpmos machine show",
		"approve":     "did you mean lpmos batch approve, lpmos pool approve or lpmos task approve?",
		"Machines":    "did you mean lpmos machine?",
		"docter":      "did you mean lpmos doctor?",
		"machine del": "did you mean lpmos machine forget?",
		"image ps":    "did you mean lpmos image list?",
		"rm web-1":    "lpmos machine rm MACHINE",
		"ip":          "hint: lpmos --help lists",
		"node reboot": "hint: lpmos node --help lists",

		"get machines":         "the noun comes first",
		"machine view web-1":   "did you mean lpmos machine show?",
		"machine logs web-1":   "lpmos watch MACHINE",
		"machine take":         "did you mean lpmos machine allocate?",
		"auth status":          "lpmos whoami",
		"lab down":             "Ctrl-C",
		"machine list -o wide": "--columns chooses",
		"status -o json":       "--json prints JSON, and",
		"machine list -l a=b":  "--select role=worker",

		"machine list -name=web-13": "error: unknown flag: -name=web-13\nhint: a filter term that begins with - is taken for a flag",
		"machine list -health:bad":  "--select '-health:bad'", // -h is a flag
		"machine list -note:it's":   `--select '-note:it'\''s'`,
		"machine list -json":        "did you mean --json, with two dashes?",
		"install a --ssh-key k":     "did you mean --ssh-keys?",
		"install a --yes":           "confirms this command with --confirm NUMBER;",
		"node remove n2 -y":         "confirms this command with --yes;",
		"status -name=web-13":       "hint: lpmos status --help describes",

		"image delete":           "error: give an image's name\nhint: lpmos image delete --help describes",
		"support a b":            `does not take the argument "b"`,
		"policy set --cap many":  `error: --cap: must be a whole number, not "many"`,
		"doctor --listen-for 5":  "must be a duration such as",
		"status --colour --json": `{"error":"unknown flag: --colour","hint":"lpmos status --help describes its arguments and flags","exit_code":2}`,
		"status --json=false -x": "error: unknown shorthand",
		"status -- --json":       "error: lpmos status does not take",
	} {
		var stdout, stderr bytes.Buffer
		code := run(t.Context(), strings.Fields(line), &stdout, &stderr)
		if code != cli.ExitUsage || stdout.Len() > 0 || !strings.Contains(stderr.String(), want) {
			t.Errorf("lpmos %s: exit code %d and %q, want %q", line, code, &stderr, want)
		}
	}
}
