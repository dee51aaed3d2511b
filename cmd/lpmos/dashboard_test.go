package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui"
)

// What the command line can do to a cluster, the dashboard can, or it shows the command or links to its manual page.

// doneByThePage names the module of ui/static that does what a command does, and a piece of it that shows so.
var doneByThePage = map[string][2]string{
	"install":   {"review/subjects.js", "api.createBatch("},
	"reinstall": {"batch/settings.js", "own_settings"},

	"machine bios":        {"bmc/bios_review.js", "call('POST'"},
	"machine replace":     {"machine/replace.js", "/replace`"},
	"machine cancel-job":  {"machine/bmc_job.js", "/bmc-job?"},
	"machine raid":        {"bmc/raid.js", "'/raid-readings'"},
	"machine raid create": {"review/raid.js", "'/raid-changes'"},
	"machine raid delete": {"review/raid.js", "'/raid-changes'"},

	"batch approve": {"review/subjects.js", "api.approveBatch("},
	"batch cancel":  {"batch/cancel.js", "api.cancelBatch("},
	"batch reject":  {"batch/batch.js", "api.rejectBatch("},

	"batch pause":  {"batch/roll.js", "'pause'"},
	"batch resume": {"batch/roll.js", "'resume'"},

	"pool add":         {"pools/edit.js", "callIf(version, 'PUT'"},
	"pool set":         {"pools/edit.js", "callIf(version, 'PUT'"},
	"pool delete":      {"pools/edit.js", "call('DELETE'"},
	"pool approve":     {"review/subjects.js", "/approve`"},
	"machine allocate": {"pools/hold.js", "/allocate`"},
	"machine extend":   {"pools/hold.js", "/extend?"},
	"machine reassign": {"pools/hold.js", "/reassign`"},
	"machine return":   {"pools/hold.js", "/return`"},

	"task approve": {"review/subjects.js", "api.decide("},
	"task cancel":  {"batch/cancel.js", "api.cancel("},
	"task create":  {"review/subjects.js", "api.createBatch("},
	"task delete":  {"lib/dialogs.js", "api.remove("},
	"task reject":  {"lib/dialogs.js", "approved: false"},
	"task retry":   {"batch/actions.js", "'retry'"},
	"task scan":    {"batch/actions.js", "'scan'"},

	"machine medium":    {"machine/medium.js", "/medium`"},
	"machine record":    {"machine/recording.js", "/recording`"},
	"machine add":       {"machine/record.js", "api.putMachine("},
	"machine address":   {"machine/record.js", "'address'"},
	"machine bmc":       {"bmc/bmc.js", "api.putBMC("},
	"machine boot":      {"machine/boot.js", "api.boot("},
	"machine check":     {"machine/check.js", "'/checks'"},
	"machine console":   {"console/console.js", "WebSocket"},
	"erase":             {"batch/review.js", "erase"},
	"machine forget":    {"machine/forget.js", "api.forget("},
	"machine import":    {"hostlist/hostlist.js", "api.importHosts("},
	"machine power":     {"batch/actions.js", "'power_cycle'"},
	"machine protect":   {"lib/dialogs.js", "api.protect("},
	"machine rename":    {"machine/record.js", "'name'"},
	"machine set":       {"machine/record.js", "api.putMachine("},
	"machine resolve":   {"machine/identity.js", "api.settle("},
	"machine unprotect": {"lib/dialogs.js", "api.unprotect("},

	"image delete":  {"images/actions.js", "api.removeImage("},
	"image import":  {"images/import.js", "api.upload("},
	"preset add":    {"presets/presets.js", "api.putPreset("},
	"preset delete": {"presets/presets.js", "api.removePreset("},
	"preset set":    {"presets/presets.js", "api.putPreset("},

	"bmc discover":       {"bmc/discovery.js", "'/bmc-discoveries'"},
	"bmc-network add":    {"bmc/networks.js", "api.putBMCNetwork("},
	"bmc-network delete": {"bmc/networks.js", "api.removeBMCNetwork("},
	"lease release":      {"network/addresses.js", "/release`"},

	"network add":    {"network/subnet_form.js", "call('POST'"},
	"network remove": {"network/subnet_form.js", "call('DELETE'"},
	"network reset":  {"network/subnet_form.js", "resetSettings("},
	"network set":    {"network/subnet_form.js", "call('PATCH'"},

	"node demote":              {"cluster/cluster.js", "api.demote("},
	"node promote":             {"cluster/cluster.js", "api.promote("},
	"node unpromote":           {"cluster/cluster.js", "/promote`"},
	"node remove":              {"cluster/cluster.js", "api.removeNode("},
	"node renew":               {"cluster/cluster.js", "/renew`"},
	"node token":               {"cluster/join.js", "api.token("},
	"node transfer-leadership": {"cluster/cluster.js", "api.transfer("},

	"boot-file add":      {"settings/profiles.js", "kind: 'loader'"},
	"boot-file remove":   {"settings/profiles.js", "pathOf(`loader-"},
	"expectation delete": {"settings/expectations.js", "call('DELETE'"},
	"expectation set":    {"settings/expectations.js", "callIf(version, 'PUT'"},
	"logout":             {"access/access.js", "api.signOut("},
	"policy set":         {"settings/policy.js", "call('PUT'"},
	"profile add":        {"settings/profile_form.js", "callIf(version, 'POST', '/profiles'"},
	"profile remove":     {"settings/profiles.js", "call('DELETE', pathOf(name))"},
	"session end":        {"settings/users.js", "call('DELETE', `/sessions/"},
	"sso local":          {"settings/sso.js", "'/sso/local-accounts'"},
	"sso remove":         {"settings/sso.js", "call('DELETE', '/sso')"},
	"sso check":          {"settings/sso.js", "'/sso/check'"},
	"sso test":           {"settings/sso.js", "'/sso/tests'"},
	"sso set":            {"settings/sso_form.js", "callIf(version, 'PUT', '/sso'"},
	"user tie":           {"settings/sso_form.js", "/tie`"},
	"user untie":         {"settings/sso_form.js", "/tie`"},
	"token add":          {"settings/user_forms.js", "api.addToken("},
	"token revoke":       {"settings/users.js", "api.removeToken("},
	"user add":           {"settings/user_forms.js", "api.addUser("},
	"user disable":       {"settings/users.js", "disabled: true"},
	"user enable":        {"settings/users.js", "disabled: false"},
	"user passwd":        {"settings/user_forms.js", "{ password: "},
	"user remove":        {"settings/users.js", "api.removeUser("},
	"user role":          {"settings/user_forms.js", "{ role: "},
	"webhook add":        {"settings/webhook_forms.js", "callIf(version, 'PUT'"},
	"webhook delete":     {"settings/webhooks.js", "call('DELETE'"},
	"webhook set":        {"settings/webhook_forms.js", "callIf(version, 'PATCH'"},
	"webhook test":       {"settings/webhook_forms.js", "/test`"},

	"machine recovery-key": {"machine/encryption.js", "/recovery-keys`"},

	"setup-code": {"lib/text.js", "run lpmos setup-code"}, // the sign-in page asks for it

	// The dashboard links to the manual for these.
	"apply":             {"settings/support.js", "manual('site'"},
	"export":            {"settings/support.js", "manual('site'"},
	"boot-image build":  {"settings/support.js", "manual('firmware#"},
	"boot-image export": {"settings/support.js", "manual('firmware#"},
	"boot-image import": {"settings/support.js", "manual('firmware#"},
	"config check":      {"settings/support.js", "manual('install#change-the-configuration'"},
	"lease export":      {"network/addresses.js", "manual('network#list-and-release-leases'"},
	"recover":           {"settings/support.js", "manual('cluster#recover'"},
	"restore":           {"settings/backup.js", "manual('runbook#restore'"},

	"image register":     {"images/unregistered.js", "call('POST'"},
	"image unregistered": {"images/unregistered.js", "'/unregistered-images'"},

	// These only save a file.
	"backup":              {"settings/backup.js", "'/backup/encrypted'"},
	"support":             {"settings/support.js", "'/support'"},
	"image fits":          {"images/fits.js", "api.imageFits("},
	"inventory":           {"list/export.js", "ansible"},
	"machine certificate": {"erase/certificates.js", "/page"},
	"machine export":      {"list/export.js", "/machines/export"},
}

// changesNoCluster is true of commands that only print, and of those that are about the lab or this program.
func changesNoCluster(cmd *cobra.Command) bool {
	name := cli.SubcommandPath(cmd)
	others := []string{"api", "audit", "image catalog", "machine history", "man", "node authority", "sbom", "unit", "webhook events"}
	return onlyReads(cmd) || slices.Contains(others, name) || strings.HasPrefix(name, "lab ")
}

func TestThePageDoesOrShowsWhatEachCommandDoes(t *testing.T) {
	t.Parallel()
	files := dashboardFiles(t)
	root, shown := rootCommand(io.Discard, io.Discard), map[string]bool{}
	for _, source := range files {
		for _, m := range mentionsIn(source) {
			if cmd, err := m.command(root); err == nil && m.alone {
				shown[cli.SubcommandPath(cmd)] = true
			}
		}
	}
	exists := map[string]bool{}
	for _, cmd := range everyCommand() {
		name := cli.SubcommandPath(cmd)
		exists[name] = true
		if _, done := doneByThePage[name]; !done && !shown[name] && !changesNoCluster(cmd) {
			t.Errorf("lpmos %s: let the dashboard do this and list it in doneByThePage, or show the command there", name)
		}
	}
	for name, by := range doneByThePage {
		module, piece := by[0], by[1]
		if !exists[name] {
			t.Errorf("doneByThePage has %q, which is no command", name)
		}
		if !strings.Contains(files[module], piece) {
			t.Errorf("lpmos %s: ui/static/%s no longer has %q; say in doneByThePage where the page does this now", name, module, piece)
		}
	}
}

func TestEveryCommandOnThePageExists(t *testing.T) {
	t.Parallel()
	root := rootCommand(io.Discard, io.Discard)
	for name, source := range dashboardFiles(t) {
		for _, m := range mentionsIn(source) {
			if _, err := m.command(root); err != nil {
				t.Errorf("ui/static/%s has \"lpmos %s\": %v", name, m.text, err)
			}
		}
	}
}

func TestWrongCommandsOnThePageAreFound(t *testing.T) {
	t.Parallel()
	root := rootCommand(io.Discard, io.Discard)
	for _, source := range []string{
		"command('sudo lpmos bakcup FILE')", "'Run lpmos node renovate there.'", "command('lpmos webhook')",
		"command(`lpmos image prepare ${quote(f({ a: 'b' }))} --raid`)", "'lpmos webhook list -z'",
	} {
		found := mentionsIn(source)
		if len(found) != 1 {
			t.Fatalf("%s has %d commands", source, len(found))
		}
		if _, err := found[0].command(root); err == nil {
			t.Errorf("%s passes", source)
		}
	}
}

// dashboardFiles returns the text of the page and its modules, by their paths.
func dashboardFiles(t *testing.T) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := fs.WalkDir(ui.Static(), ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".js" && path.Ext(name) != ".html" {
			return err
		}
		text, err := fs.ReadFile(ui.Static(), name)
		files[name] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// mention is a place where the page names a command.
type mention struct {
	text  string // from after "lpmos " to the end of the string or sentence
	alone bool   // it is no part of a sentence
}

var (
	// What a template inserts, with one level of braces inside.
	insertion = regexp.MustCompile(`\$\{(?:[^{}]|\{[^{}]*\})*\}`)
	// The word before "lpmos" tells a command from the name of an account.
	mentioned   = regexp.MustCompile("(['`](?:sudo )?|named |\\W)lpmos ([^'`<\\n]*)")
	sentenceEnd = regexp.MustCompile(`[.,;:]( |$)`)
	leadingWord = regexp.MustCompile(`^[a-z][a-z-]*`)
	flagName    = regexp.MustCompile(`\s(--?)([a-z][a-z0-9-]*)`)
)

func mentionsIn(source string) (found []mention) {
	for line := range strings.Lines(source) {
		_, after, _ := strings.Cut(line, "lpmos ")
		line = strings.TrimSuffix(line, after) + insertion.ReplaceAllString(after, "VALUE")
		for _, m := range mentioned.FindAllStringSubmatch(line, -1) {
			if before := m[1]; before != "named " {
				found = append(found, mention{text: sentenceEnd.Split(m[2], 2)[0], alone: strings.ContainsAny(before, "'`")})
			}
		}
	}
	return found
}

// command finds the command, and checks its flags. Other words may be arguments or the rest of a sentence.
func (m mention) command(root *cobra.Command) (*cobra.Command, error) {
	cmd := root
	for word := range strings.FieldsSeq(m.text) {
		i := slices.IndexFunc(cmd.Commands(), func(sub *cobra.Command) bool { return sub.Name() == leadingWord.FindString(word) })
		if i < 0 {
			break
		}
		cmd = cmd.Commands()[i]
	}
	if (cmd == root || onlyGroups(cmd)) && !strings.Contains(m.text, "--help") {
		return nil, errors.New("there is no such command")
	}
	cmd.InitDefaultHelpFlag()
	for _, flag := range flagName.FindAllStringSubmatch(" "+m.text, -1) {
		dashes, name := flag[1], flag[2]
		if dashes == "--" && cmd.Flag(name) == nil || dashes == "-" && cmd.Flags().ShorthandLookup(name[:1]) == nil {
			return nil, fmt.Errorf("%s has no flag %s%s", cmd.CommandPath(), dashes, name)
		}
	}
	return cmd, nil
}
