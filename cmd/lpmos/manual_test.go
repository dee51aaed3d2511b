package main

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestOnlyATerminalIsPointedToTheManual(t *testing.T) {
	t.Parallel()
	for command, want := range map[string]string{
		"lpmos preset add --help --node https://127.0.0.1:1": "\nmanual: https://127.0.0.1:1/manual/installing#presets\n",
		"lpmos policy --help":                                "\nmanual: /manual/safeguards on the dashboard of any node\n",
		"! lpmos upgrade":                                    "\nmanual: /manual/upgrade on the dashboard of any node\n",
		"! lpmos upgrade --json":                             "",
		"lpmos upgrade 2>&1 | cat":                           "",
		"lpmos preset add --help | cat":                      "",
	} {
		shows := startAtTerminal(t, t.TempDir(), command).end(t.Context(), t)
		if !strings.HasSuffix(shows, want) || want == "" && strings.Contains(shows, "manual:") {
			t.Errorf("%s does not end with %q:\n%s", command, want, shows)
		}
	}
}

func TestPagesBelongToCommandsThatExist(t *testing.T) {
	t.Parallel()
	exists := map[string]bool{}
	for _, cmd := range everyCommand() {
		exists[cmd.CommandPath()] = true
	}
	for command := range commandPages {
		if !exists[command] {
			t.Errorf("commandPages names %s, which is no command", command)
		}
	}
}

func TestARefusalLeadsToItsPage(t *testing.T) {
	t.Parallel()
	cmd, _, err := rootCommand(nil, nil).Find([]string{"batch", "approve"})
	if err != nil {
		t.Fatal(err)
	}
	refusal := func(status int, text string) error { return &client.Error{Problem: *types.NewProblem(status, text)} }
	for err, want := range map[error]string{
		refusal(http.StatusConflict, "the plan has changed"):                      "docs/installing.md",
		refusal(http.StatusConflict, "as docs/ignition-and-talos.md#talos shows"): "docs/ignition-and-talos.md#talos",
		refusal(http.StatusForbidden, "only admins may"):                          "docs/access.md#roles",
		refusal(http.StatusNotFound, "there is no such batch"):                    "",
		errors.New("connection refused"):                                          "",
	} {
		got := pageOfError(cmd, err)
		if got != want {
			t.Errorf("%q leads to %q, want %q", err, got, want)
		}
	}
}
