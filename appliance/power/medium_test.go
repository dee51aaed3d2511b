package power

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// isoRig has one machine, and a web server as each node's boot port.
type isoRig struct {
	*rig
	host   *host
	ports  []string
	down   sync.Map        // by boot port
	checks [3]atomic.Int32 // how often each node has asked which boot ports are up
}

func isoTicket(machine, id string, door wire.Door) fleet.IssueTicket {
	return fleet.IssueTicket{MachineID: machine, ID: id, Door: door, Arch: "amd64", Life: time.Hour}
}

func (r *isoRig) url(node int, machine string) string {
	return r.ports[node] + "/" + bmc.MediumPrefix + machine + "_k_00.iso"
}

func newISORig(t *testing.T, nodes int) *isoRig {
	r := &isoRig{}
	for range nodes {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			http.ServeContent(w, req, "", time.Time{}, strings.NewReader("iso"))
		}))
		t.Cleanup(server.Close)
		r.ports = append(r.ports, server.URL)
	}
	next := 0
	r.rig = newRig(t, nodes, func(c *Controller) {
		node := next
		next++
		c.Medium = func(ctx context.Context, machine string, _ netip.Addr) (string, error) {
			_, err := c.Cluster.Propose(ctx, isoTicket(machine, "k", wire.DoorVirtualMedia))
			return r.url(node, machine), err
		}
		c.bootURLs = func() (up []string) {
			r.checks[node].Add(1)
			for _, port := range r.ports {
				if _, isDown := r.down.Load(port); !isDown {
					up = append(up, port)
				}
			}
			return up
		}
	})
	r.host = r.add("redfish", false, "empty-slot")
	return r
}

func (h *host) bootISO(*io.SectionReader) error { return h.set(true, "iso") }

func (r *isoRig) drive() bmc.Driver {
	at := netip.MustParseAddrPort(strings.TrimPrefix(r.host.address, "redfish://"))
	d, err := bmc.Open(r.t.Context(), bmc.Target{Protocol: bmc.Redfish, Addr: at.Addr(), Port: int(at.Port()),
		User: "admin", Password: password, UUID: r.machine(r.host).IDs.UUID})
	r.check(err)
	r.t.Cleanup(func() { _ = d.Close() })
	return d
}

func TestISOSurvivesALeaderChange(t *testing.T) {
	t.Parallel()
	for name, dies := range map[string]bool{"old leader serves": false, "old leader is dead": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newISORig(t, 3)
			h := r.host
			r.do(fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: h.id, BootsBy: new("virtual-media")}}})
			r.cycle(h)
			r.Until("it boots", func() bool { return r.machine(h).Power.AwaitsNetboot() })
			old := r.Leader()
			r.check(r.Stop(old))
			leader := r.Leader()
			want := r.url(old, h.id)
			if dies {
				r.down.Store(r.ports[old], true)
				want = r.url(leader, h.id)
			}
			seen := r.checks[leader].Load()
			r.Until("the new leader watches", func() bool { return r.checks[leader].Load() > seen+10*isoGraceChecks })
			got, err := r.drive().(bmc.MediaReader).Inserted(t.Context())
			if got != want || h.history() != "iso" {
				t.Errorf("the drive has %q (%v) after %q, want %q after one boot", got, err, h.history(), want)
			}
		})
	}
}

func TestISOIsEjectedAfterItsTicketWasReplaced(t *testing.T) {
	t.Parallel()
	r := newISORig(t, 1)
	h := r.host
	r.check(r.drive().(bmc.VirtualMedia).Insert(t.Context(), r.url(0, h.id)))
	r.do(isoTicket(h.id, "by-hand", wire.DoorMedium))
	r.Until("the ISO is ejected", func() bool { return !h.State().Inserted })
	r.check(r.machine(h).CheckTicket("by-hand", time.Now()))
}

func TestISOOfOthersStaysInserted(t *testing.T) {
	t.Parallel()
	r := newISORig(t, 1)
	j := &job{m: new(*r.machine(r.host)), driver: r.drive()}
	for _, iso := range []string{r.url(0, "neighbor"), r.ports[0] + "/agent-web-1.iso"} {
		r.check(j.driver.(bmc.VirtualMedia).Insert(t.Context(), iso))
		for _, door := range []wire.Door{wire.DoorMedium, wire.DoorVirtualMedia} {
			j.m.Ticket = &fleet.Ticket{Door: door}
			r.check(j.ejectOwnISO(t.Context()))
			if !r.host.State().Inserted {
				t.Fatalf("%s was ejected with a ticket for %s", iso, door)
			}
		}
	}
}
