//go:build system

package journey

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

const (
	presetRAID = `preset = "raid"`
	imageTiny  = `image = "tiny"`
)

func untilIn(d time.Duration) string {
	return fmt.Sprintf("until = %q", time.Now().Add(d).Format(time.RFC3339))
}

// The pool has one machine, so every check has to work while nothing is free.
//
//tier:no-qemu
func TestOpenTofuChecksBeforeItErases(t *testing.T) {
	t.Parallel()
	r, token := tofuRack(t, oneNode, 1)
	one := r.quotedPublicKey()
	two := r.quotedPublicKey()
	keys := fmt.Sprintf("ssh_keys = [%s, %s]", one, two)
	c := r.newTofuConfig(openTofu(r, token), tofuMachine("db", `preset = "riad"`))
	c.expect(tofuPlan, 1, "preset riad not found")
	c.write(tofuMachine("db", presetRAID, keys, "mirror = false", `user_data = ""`))
	c.expect(tofuApply, 0, "mirror = false overrides preset raid")
	r.wantInstalledWith("db", false, true)
	before := r.machineNamed("db")

	for message, arguments := range map[string][]string{
		"preset riad not found":    {`preset = "riad"`},
		"image tyni not found":     {`image = "tyni"`},
		"work on 0 of the 1":       {presetRAID, `disk = "NO-SUCH-SERIAL"`},
		"mirror":                   {presetRAID, imageTiny},
		"0 of the 1 machines":      {presetRAID, keys, `select = "memory>=900T"`},
		"must be in the future":    {presetRAID, untilIn(-time.Hour)},
		"Cannot change the expiry": {presetRAID, keys, untilIn(-time.Hour)},
		"base64":                   {presetRAID, `user_data = base64encode("#cloud-config\ntimezone: UTC\n")`},
		"SSH key 1":                {presetRAID, `ssh_keys = ["id.pub"]`},
		"cannot be disabled":       {presetRAID, `without = ["miror"]`},
		"not a positive duration":  {presetRAID, `timeouts { create = "soon" }`},
		"preset other not found":   {`preset = "other"`, `user_data = "#cloud-config\n# ${timestamp()}"`},
	} {
		c.write(tofuMachine("db", arguments...)).expect(tofuApply, 1, message)
		r.wantUntouched(before)
	}

	swapped := fmt.Sprintf("ssh_keys = [trimspace(%s), %s]", two, one)
	pinned := fmt.Sprintf(`select = "name=%s is:free"`, r.simName(0))
	c.write(tofuMachine("db", presetRAID, swapped, pinned, `without = ["mirror"]`, `timeouts { delete = "1h" }`))
	c.expect(tofuApply, 0, "0 added, 1 changed, 0 destroyed")
	c.expect(tofuPlan, 0)
	r.wantUntouched(before)

	c.write(tofuMachine("db", presetRAID, "mirror = false")).expect(tofuPlan, 2, "overrides preset raid", "1 to destroy")
	c.write(tofuMachine("db", presetRAID, pinned, `without = ["user_data"]`)).expect(tofuApply, 0, "1 added, 0 changed, 1 destroyed")
	r.wantInstalledWith("db", true, false)

	r.mustCall("DELETE", "/api/v1/presets/raid", nil, nil)
	c.expect(tofuPlan, 0)
	c.expect(tofuPlan+" -replace lpmos_machine.db", 1, "preset raid not found")
	c.expect("plan -destroy", 0, "1 to destroy")
	c.expect("taint lpmos_machine.db", 0)
	c.expect(tofuDestroy, 0, "1 destroyed")
}

//tier:no-qemu
func TestOpenTofuTakesOverOnlyUnfinishedMachines(t *testing.T) {
	t.Parallel()
	r, token := tofuRack(t, oneNode, 2)
	tofu := openTofu(r, token)
	text := tofuMachine("db", imageTiny, `purpose = "live"`, "lifecycle { create_before_destroy = true }")
	live := r.newTofuConfig(tofu, text)
	live.killApply("db")
	live.expect(tofuApply, 0, "is adopted unchanged")
	r.expect(r.lpmos("audit"), 0, "took over machine db")
	before := r.machineNamed("db")

	other := r.newTofuConfig(tofu, text)
	for _, copied := range []string{text, tofuMachine("db", imageTiny, `purpose = "trial"`), tofuMachine("db", presetRAID)} {
		other.write(copied).expect(tofuApply, 1, "The name db is already in use", `in use by group ci for "live"`, "tofu import")
		other.expect(tofuDestroy, 0, "0 destroyed")
	}
	live.expect(tofuApply+" -replace lpmos_machine.db", 1, "create_before_destroy needs a new name")
	live.expect(tofuPlan, 0)
	r.wantUntouched(before)
	r.awaitMatches("is:free", 1)

	live.write(strings.Replace(text, `name = "db"`, `name = "db-2"`, 1)).expect(tofuApply, 0, "1 added, 0 changed, 1 destroyed")
	live.expect(tofuDestroy, 0, "1 destroyed")
	r.awaitMatches("is:free", 2)
}

//tier:no-qemu
func TestOpenTofuRefreshShowsWhatHappened(t *testing.T) {
	t.Parallel()
	r, token := tofuRack(t, oneNode, 2)
	text := tofuMachine("db", imageTiny, untilIn(48*time.Hour))
	c := r.newTofuConfig(openTofu(r, token), text)
	c.expect(tofuApply, 0)
	r.mustCall("POST", "/api/v1/machines/db/extend", map[string]int{"seconds": 3600}, nil)
	expiry := r.machineNamed("db").Pool.Held().Until.Format(time.RFC3339)
	c.expect(tofuApply+" -refresh-only", 0, "shortened outside Terraform", fmt.Sprintf("-> %q", expiry))

	r.run(r.lpmosAs(token, "erase", "db", "--restart", "--erase-data", "--confirm", "2", "--wait"))
	c.expect(tofuApply, 0, "was erased outside Terraform", "1 added, 0 changed, 1 destroyed")

	webServer := httptest.NewServer(http.NotFoundHandler())
	defer webServer.Close()
	c.write(text + fmt.Sprintf(`provider "lpmos" { nodes = [%q] }`, webServer.URL))
	c.expect(tofuDestroy, 1, "does not appear to be an LPMOS node")
	c.expect(tofuDestroy+" -refresh=false", 1, "does not appear to be an LPMOS node")

	// The node's address comes from another resource, and the second machine runs out of time.
	provider := fmt.Sprintf(`resource "terraform_data" "nodes" { input = [%q] }
provider "lpmos" { nodes = terraform_data.nodes.output }
`, r.well().URL)
	c.write(provider + text + tofuMachine("slow", imageTiny, `timeouts { create = "900ms" }`))
	c.expect(tofuApply, 1, "was not refreshed", "were not checked", "create timed out after 900ms")
	second := tofuMachine("slow", imageTiny)
	c.write(provider+text+second).expect(tofuApply, 0, "1 added")

	c.write(provider+second+tofuMachine("db", imageTiny, untilIn(20*time.Second))).expect(tofuApply, 0, "will expire sooner")
	r.awaitMatches("is:free", 1)
	c.expect("plan -destroy", 0)
	c.expect(tofuApply+" -refresh-only", 0)
	c.expect(tofuPlan, 1, "must be in the future", "-refresh=false")
	c.expect(tofuDestroy+" -refresh=false", 0) // db has left the state, so it looks like a new machine with a typo
	r.awaitMatches("is:free", 2)
}

//tier:no-qemu
func TestOpenTofuUpgradesTheReleasedProvider(t *testing.T) {
	t.Parallel()
	r, token := tofuRack(t, oneNode, 2)
	source := t.TempDir()
	r.do(shell(`git -C "$1" archive 3afa03ff | tar x -C "$2"`, repository(t), source))
	released := openTofuWith(r, token, builtProvider(r, source))
	current := openTofu(r, token)

	text := tofuMachine("db", presetRAID, "mirror = false", "fast_boot = false", "ssh_keys = []",
		`user_data = ""`, `image = ""`, `disk = ""`, `select = ""`, `until = ""`, `purpose = ""`)
	live := r.newTofuConfig(released, text)
	live.killApply("db")
	keys := fmt.Sprintf("ssh_keys = [%s, %s]", r.quotedPublicKey(), r.quotedPublicKey())
	live.write(text+tofuMachine("web", imageTiny, keys, untilIn(time.Hour))).expect(tofuApply, 0, "was there already", "2 added")
	r.wantInstalledWith("db", true, true)
	before := r.machineNamed("db")

	other := r.newTofuConfig(released, tofuMachine("db", presetRAID, `purpose = "trial"`))
	other.expect(tofuApply, 1, "already in use")
	other.use(current)
	other.write(tofuMachine("db", presetRAID)).expect(tofuApply, 1, "already in use")

	live.use(current)
	live.expect(tofuPlan+" -refresh=false", 0, "No changes")
	live.expect(tofuPlan, 0, "No changes", "has a mirror despite mirror = false")
	other.use(released)
	other.expect(tofuApply, 1, "already in use") // the refresh has protected it from an exact copy too
	r.wantUntouched(before)
	live.use(released)
	live.expect(tofuDestroy, 0, "2 destroyed")
}

//tier:no-qemu
func TestOpenTofuUsesAReleasedNode(t *testing.T) {
	t.Parallel()
	layout := oneNode
	layout.Binary = releasedBuild(t, previousRelease(t))
	r, token := tofuRack(t, layout, 1)
	tofu := openTofu(r, token)
	text := tofuMachine("db", presetRAID, "mirror = false")
	c := r.newTofuConfig(tofu, text)
	c.expect(tofuApply, 0, "overrides preset raid")
	r.wantInstalledWith("db", false, true)
	before := r.machineNamed("db")
	c.expect(tofuPlan, 0)
	r.newTofuConfig(tofu, text).expect(tofuApply, 1, "already in use")
	c.write(tofuMachine("db", `preset = "riad"`)).expect(tofuApply, 1, "preset riad not found")
	c.write(tofuMachine("db", `image = "tyni"`)).expect(tofuApply, 1, "image tyni not found")
	c.write(tofuMachine("db", imageTiny, untilIn(-time.Hour))).expect(tofuApply, 1, "must be in the future")
	c.write(tofuMachine("db", presetRAID, `select = "cores>=1"`, untilIn(time.Hour))).expect(tofuApply, 0, "1 changed, 0 destroyed")
	r.wantUntouched(before)
	c.expect(tofuDestroy, 0, "1 destroyed")
}
