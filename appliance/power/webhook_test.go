package power

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// A PDU can only cut the power and give it back. Its machines have the network first in their boot order.
func TestMachinesBehindOnePDUAreRestartedSideBySide(t *testing.T) {
	t.Parallel()
	var secret people.Secret
	r := newRig(t, 1, func(c *Controller) { secret = c.Seal("a secret that is long enough") })
	outlets := map[string]*host{"/1": r.newHost("ipmi", true), "/2": r.newHost("ipmi", true)}
	var cuts sync.WaitGroup
	cuts.Add(len(outlets))
	pdu := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		var asked struct {
			Action, Path string
			Machine      struct{ ID string }
		}
		_ = json.NewDecoder(req.Body).Decode(&asked)
		h, result := outlets[asked.Path], "ok"
		switch {
		case h.id != asked.Machine.ID:
			result = "failed"
		case asked.Action == "on":
			_ = h.PowerOn(true)
		case asked.Action == "off":
			cuts.Done()
			cuts.Wait() // neither machine has to wait until the other is done
			_ = h.PowerOff()
		case asked.Action != "status":
			result = "unsupported"
		}
		_, _ = fmt.Fprintf(w, `{"result":%q,"power":%q}`, result, map[bool]string{true: "on", false: "off"}[h.IsOn()])
	}))
	defer pdu.Close()

	r.do(fleet.PutBMCNetwork{Network: netip.MustParsePrefix("127.0.0.1/32"), User: new(""), Password: new(people.Secret(""))})
	for path, h := range outlets {
		r.do(fleet.PutBMC{MachineID: h.id, Address: new("webhook+" + pdu.URL + path)})
		if p := r.want(h, "", fleet.ProblemSetup); !strings.Contains(p.Text, "secret") || strings.Contains(p.Hint, "--user") {
			t.Errorf("without a secret: %+v", p)
		}
		r.do(fleet.PutBMC{MachineID: h.id, Password: &secret})
		r.want(h, "", "")
	}
	for _, h := range outlets {
		r.cycle(h)
	}
	for _, h := range outlets {
		r.want(h, "off netboot", "")
		p := r.machine(h).Power
		timeline := fmt.Sprint(p.Logs)
		if !strings.Contains(timeline, "only a hard power-off") || strings.Contains(timeline, "shutting down") || p.Pin == "" {
			t.Errorf("the pin is %q, and the timeline %s", p.Pin, timeline)
		}
	}
}
