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
		"ip":          "run lpmos help --all",
		"node reboot": "run lpmos node --help",

		"get machines":         "the noun comes first",
		"machine view web-1":   "did you mean lpmos machine show?",
		"machine logs web-1":   "lpmos watch MACHINE",
		"machine take":         "did you mean lpmos machine allocate?",
		"auth status":          "lpmos whoami",
		"lab down":             "Ctrl-C",
		"machine list -o wide": "--columns to select",
		"status -o json":       "--json for JSON output, or",
		"machine list -l a=b":  "--select role=worker",

		"machine list -name=web-13": "error: unknown flag: -name=web-13\nhint: a filter term that starts with - is parsed as a flag",
		"machine list -health:bad":  "--select '-health:bad'", // -h is a flag
		"machine list -note:it's":   `--select '-note:it'\''s'`,
		"machine list -json":        "did you mean --json, with two dashes?",
		"install a --ssh-key k":     "did you mean --ssh-keys?",
		"install a --yes":           "use --confirm NUMBER to skip",
		"node remove n2 -y":         "use --yes to skip",
		"status -name=web-13":       "hint: for usage, run lpmos status --help",

		"image delete":           "error: specify an image name\nhint: for usage, run lpmos image delete --help",
		"support a b":            `does not accept the argument "b"`,
		"policy set --cap many":  `error: --cap: must be a whole number, not "many"`,
		"doctor --listen-for 5":  "must be a duration such as",
		"status --colour --json": `{"error":"unknown flag: --colour","hint":"for usage, run lpmos status --help","exit_code":2}`,
		"status --json=false -x": "error: unknown shorthand",
		"status -- --json":       "error: lpmos status does not accept",
	} {
		var stdout, stderr bytes.Buffer
		code := run(t.Context(), strings.Fields(line), &stdout, &stderr)
		if code != cli.ExitUsage || stdout.Len() > 0 || !strings.Contains(stderr.String(), want) {
			t.Errorf("lpmos %s: exit code %d and %q, want %q", line, code, &stderr, want)
		}
	}
}
