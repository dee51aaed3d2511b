//go:build system

package journey

import (
	"bufio"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/lab/sim"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

//tier:no-qemu
func TestTwelveServersGetMirrorsInTheBrowser(t *testing.T) {
	t.Parallel()
	r := rackForRAIDBrowser(t, 12)
	r.run(r.lpmos("policy", "set", "--second-approver", "cap", "--cap", "10"))
	r.browseRAID("rack")
	for _, b := range r.bmcs() {
		volumes, requests := b.Storage.Volumes, b.Storage.Requests
		if len(requests) != 1 || len(volumes) != 1 || volumes[0].Level != "1" || !slices.Equal(volumes[0].Bays, []int{0, 1}) {
			t.Errorf("%s: got %+v after %+v, want one request for a mirror of the SSDs", b.Machine, volumes, requests)
		}
	}
	r.awaitMatches("state=installed", 12)
}

//tier:no-qemu
func TestBMCJobsInTheBrowser(t *testing.T) {
	t.Parallel()
	r := rackForRAIDBrowser(t, 3)
	r.run(r.lpmos("policy", "set", "--second-approver", "always"))
	var dell, other string
	for i := range 3 {
		if vendor, _ := sim.RAIDVendor(i); vendor == bmcsim.Dell {
			dell = r.simName(i)
		} else {
			other = r.simName(i)
		}
	}
	r.browseRAID("jobs", dell, other)
	b, err := r.c.BMC(r.ctx, other)
	r.do(err)
	if len(b.Storage.Requests) != 2 || len(b.Storage.Volumes) != 0 {
		t.Errorf("%s: got %+v, want one volume created and deleted", other, b.Storage)
	}
}

func rackForRAIDBrowser(t *testing.T, machines int) *rack {
	needBrowser(t)
	r := newRack(t, lab.Options{Simulated: true, NodeConfig: holdsUsedMachines})
	r.startFleet("--raid", "--machines", fmt.Sprint(machines))
	r.awaitMatches("state=discovered power=on", machines)
	testkit.Guests(t, 1) // the browser
	return r
}

// browseRAID runs a part of raid.mjs, and sets the faults that it asks for.
func (r *rack) browseRAID(part string, machines ...string) {
	args := []string{"raid.mjs", part, filepath.Join(repository(r.t), "build/screenshots")}
	for _, user := range []types.NewUser{{Name: "anna", Role: "admin"}, {Name: "ben", Role: "admin"}, {Name: "olga", Role: "operator"}, {Name: "vera", Role: "viewer"}} {
		user.Password = "four quite random words"
		var code types.SignInCode
		r.mustCall("POST", "/api/v1/users", user, nil)
		r.mustCall("POST", "/api/v1/login-links", types.LinkFor{User: user.Name}, &code)
		args = append(args, client.LoginLink(r.well().URL, code.Code))
	}
	browser := browserScript(r.t, append(args, machines...)...)
	browser.Stderr = testWriter{r.t}
	requests, err := browser.StdoutPipe()
	r.do(err)
	answers, err := browser.StdinPipe()
	r.do(err)
	r.do(browser.Start())
	for lines := bufio.NewScanner(requests); lines.Scan(); {
		words := strings.Fields(lines.Text())
		r.do(r.c.SetBMCFaults(r.ctx, words[0], words[1:]...))
		_, err = fmt.Fprintln(answers, "set")
		r.do(err)
	}
	r.do(browser.Wait())
}
