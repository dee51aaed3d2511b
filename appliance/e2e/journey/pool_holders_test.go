//go:build system

package journey

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

//tier:no-qemu
func TestOtherCommandsKnowOfHolders(t *testing.T) {
	t.Parallel()
	needBrowser(t)
	r := lendingRack(t, oneNode, 2)
	r.addPool(2)
	write := func(text string) string {
		file := filepath.Join(t.TempDir(), "input.yaml")
		r.do(os.WriteFile(file, []byte(text), 0o600))
		return file
	}
	r.run(r.lpmos("preset", "add", "web", "--image", "tiny", "--names", "web-{1..9}"))
	red := r.token("red", "holder")
	r.run(r.lpmosAs(red, "machine", "allocate", "--for", "tests", "--preset", "web", "--wait"))

	site := write(`presets: [{name: web, image: tiny, user_data: "#cloud-config\ntimezone: UTC\n"}]`)
	if out := r.run(r.lpmos("apply", "-f", site)); strings.Contains(out, "lpmos reinstall") {
		t.Error("apply offers to reinstall a held machine")
	}

	other := r.matches("is:free")[0].Name
	r.expect(r.lpmosAs(red, "machine", "boot", other, "rescue"), 4, "not allocated to you")
	r.expect(r.lpmosAs(red, "machine", "boot", "web-1", "memtest"), 4, "only the rescue system")
	r.expect(r.lpmosAs(red, "machine", "boot", "web-1", "rescue", "--every-time"), 4)
	r.expect(r.lpmosAs(red, "machine", "boot", "web-1", "rescue"), 0, "requested")
	r.expect(r.lpmosAs(red, "machine", "boot", "web-1", "--cancel"), 0)
	r.expect(r.lpmosAs(red, "machine", "boot", "--select", "holder=red", "rescue"), 0)

	password := write("four quite random words")
	addRed := []string{"user", "add", "red", "--role", "holder", "--password-file", password}
	r.run(r.lpmos("user", "add", "ann", "--role", "admin", "--password-file", password))
	r.run(r.lpmos(addRed...))
	link := func(user string) string {
		var code types.SignInCode
		r.call("POST", "/api/v1/login-links", types.LinkFor{User: user}, &code)
		return client.LoginLink(r.well().URL, code.Code)
	}
	r.run(browserScript(t, "held_machines.mjs", link("ann"), link("red"), other))
	r.awaitMatches("holder=red", 2)
	r.awaitMatches("holder=red holdertype=user", 1)
	r.awaitMatches("web-1 holdertype=group", 1)
	r.expect(r.lpmos("user", "remove", "red"), 0, "User red still holds 1 machine ("+other+")", "machine reassign")
	r.expect(r.lpmos(addRed...), 0, "A previous user named red still holds 1 machine")
	r.expect(r.lpmos("token", "revoke", "red"), 0, "Group red still holds 1 machine (web-1)")
	r.expect(r.lpmos("token", "add", "red", "--role", "holder"), 0, "inherits 1 machine (web-1)")
}
