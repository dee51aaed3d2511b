//go:build system

package journey

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/images/imagetest"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// The machines are simulated, and the leader is at another site.
//
//tier:no-qemu
func TestEncryptedMachinesInAPoolAndInTheBrowserAcrossSites(t *testing.T) {
	t.Parallel()
	needBrowser(t)
	r := lendingRack(t, threeSites, 2)
	image := filepath.Join(t.TempDir(), "secure.raw")
	r.do(os.WriteFile(image, imagetest.Encrypting(t), 0o600))
	r.importImage("secure", image)
	keyOf := func(machine string) string {
		out, err := r.lpmos("machine", "recovery-key", machine).Output()
		r.do(err)
		return strings.TrimSpace(string(out))
	}

	r.addPool(2)
	r.run(r.lpmos("preset", "add", "web", "--image", "secure", "--names", "web-{1..9}", "--ssh-keys", newKey(t).file+".pub"))
	holder := r.token("red", "holder")
	r.run(r.lpmosAs(holder, "machine", "allocate", "--count", "2", "--for", "tests", "--until", "3d", "--preset", "web", "--wait"))
	r.awaitMatches("is:encrypted", 2)
	first := keyOf("web-1")
	if first == keyOf("web-2") {
		t.Error("two machines have the same recovery key")
	}
	out, err := r.lpmosAs(holder, "machine", "recovery-key", "web-1").CombinedOutput()
	if err == nil || strings.Contains(string(out), first) {
		t.Errorf("the holder has read the key: %s", out)
	}

	r.run(r.lpmosAs(holder, "reinstall", "web-1", "--restart", "--erase-data", "--confirm", "1", "--wait"))
	second := keyOf("web-1")
	if second == first {
		t.Error("the reinstall has kept the recovery key")
	}

	var code types.SignInCode
	r.call("POST", "/api/v1/users", types.NewUser{Name: "anna", Role: "admin", Password: "four quite random words"}, nil)
	r.call("POST", "/api/v1/login-links", types.LinkFor{User: "anna"}, &code)
	shots := filepath.Join(repository(t), "build/screenshots")
	r.run(browserScript(t, "encryption.mjs", client.LoginLink(r.well().URL, code.Code), r.matches("web-1")[0].ID, second, shots))

	returned := r.matches("web-2")[0].ID
	r.run(r.lpmosAs(holder, "machine", "return", "web-2", "--confirm", "1", "--wait"))
	r.awaitMatches("is:encrypted", 1)
	r.expect(r.lpmos("machine", "recovery-key", returned), 3)
}
