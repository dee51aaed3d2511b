//go:build system

package journey

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

//tier:no-qemu
func TestARackInTheBrowser(t *testing.T) {
	needBrowser(t)
	d := newDelivery(t)
	testkit.Guests(t, 1) // the browser
	code, err := client.AtTheNode(d.well().DataDir()).NewLoginCode(d.ctx, "")
	if err != nil {
		t.Fatal(err)
	}
	browser := browserScript(t, "rack.mjs", client.LoginLink(d.URL(), code.Code), d.list, fmt.Sprint(d.machines), filepath.Join(repository(t), "build/screenshots"))
	out, err := browser.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	wait, check := d.start(browser), func() { t.Error("the list was never imported") }
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if t.Log(lines.Text()); lines.Text() == "power on" {
			check = d.switchOn()
		}
	}
	wait()
	check()
}

//tier:no-qemu
func TestASystemThatIsSwitchedOffIsNoticed(t *testing.T) {
	t.Parallel()
	d := newRack(t, lab.Options{Simulated: true})
	d.run(d.lpmos("machine", "add", "web", "--mac", "52:54:00:00:07:01"))
	d.run(d.lpmos("machine", "add", "spare", "--mac", "52:54:00:00:07:02")) // keeps the fleet running
	fleet := d.lpmos("lab", "sim", "--dir", d.dir, "--expected", "--short", "1", "--quick")
	d.start(fleet)
	d.run(d.lpmos("install", "web", "--wait-for-machines", "5m", "--confirm", "1", "--wait"))
	unseen := func() time.Time {
		var m types.Machine
		d.call("GET", "/api/v1/machines/web", nil, &m)
		return m.UnseenSince
	}
	for end := time.Now().Add(130 * time.Second); time.Now().Before(end); time.Sleep(time.Second) { // four roll calls
		if !unseen().IsZero() {
			t.Fatal("a running system is reported as not seen")
		}
	}
	if err := fleet.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	_ = fleet.Wait() // it reports that the spare was never installed
	off := time.Now()
	d.await("it is not seen", func() bool { return !unseen().IsZero() })
	t.Logf("noticed after %s; last seen %s before it went off", time.Since(off), off.Sub(unseen()))
}
