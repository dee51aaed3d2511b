package power

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/power/bios"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// biosRig has one server with PXE off at the branch, which the leader cannot reach itself.
type biosRig struct {
	*siteRig
	*bios.Service
	h *host
}

func newBIOSRig(t *testing.T, vendor, serial string) biosRig {
	s := newSiteRig(t, 2)
	h := &host{}
	h.BMC = bmcsim.New(bmcsim.Config{Host: h, User: "admin", Password: password, Vendor: vendor, Serial: serial, PXEOff: true})
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	s.check(err)
	s.running.Go(func() { _ = h.ServeRedfish(t.Context(), tcp) })
	s.racks[branch].Store("tcp 10.9.0.5", tcp.Addr().String())
	s.declare(h, fleet.MachineEdit{Address: new("10.2.0.50"), Serial: serial}, "redfish://10.9.0.5")
	s.want(h, "", "")
	return biosRig{s, &bios.Service{Cluster: s.node, Connect: s.leader.WithBIOS, NewID: rand.Text}, h}
}

func (r biosRig) set(name, value string) (types.BIOSResult, error) {
	review, err := r.Change(r.t.Context(), r.machine(r.h), types.BIOSRequest{Settings: map[string]string{name: value}, DryRun: true})
	if err != nil {
		return review, err
	}
	return r.Change(r.t.Context(), r.machine(r.h), review.Request())
}

func (r biosRig) wantState(name, value, want string) {
	r.t.Helper()
	result, err := r.set(name, value)
	if err != nil || result.Changes[0].State != want {
		r.t.Fatalf("%s=%s: got %+v (%v), want %s", name, value, result, err, want)
	}
}

func TestPXEIsEnabledAtAnotherSite(t *testing.T) {
	t.Parallel()
	for vendor, setting := range map[string]string{
		bmcsim.Dell: "PxeDev1EnDis=Enabled", bmcsim.HPE: "Slot1NicBoot2=NetworkBoot",
		bmcsim.Lenovo: "NetworkStackSettings_IPv4PXESupport=Enabled", bmcsim.Supermicro: "IPv4PXESupport_00F4=Enabled",
	} {
		t.Run(vendor, func(t *testing.T) {
			r := newBIOSRig(t, vendor, "SER-4711")
			name, value, _ := strings.Cut(setting, "=")
			r.cycle(r.h)
			entries := r.want(r.h, "disk", fleet.ProblemNetboot).Stopped.BootEntries
			if entries == nil || (len(entries.Names) > 0) != (vendor == bmcsim.Lenovo) {
				t.Errorf("the network boot entries are %+v, want a list that is empty except on Lenovo", entries)
			}

			r.wantState(name, strings.ToLower(value), types.BIOSPending)
			writes := r.h.BIOSWrites()
			r.wantState(name, value, types.BIOSPending)
			r.cycle(r.h)
			r.want(r.h, "disk button off netboot", "")

			b, err := r.Read(t.Context(), r.machine(r.h), true)
			r.check(err)
			if got := b.StateOf(types.BIOSChange{Name: name, New: value}); got != types.BIOSApplied {
				t.Errorf("after the POST, the setting is %s, want it applied", got)
			}
			if strings.Contains(plain.JSON(b), "simulated-") {
				t.Errorf("a secret is shown: %s", plain.JSON(b))
			}
			r.wantState(name, value, types.BIOSUnchanged)
			if got := r.h.BIOSWrites(); got != writes {
				t.Errorf("repeating the change made %d more writes, want none", got-writes)
			}
		})
	}
}

type withoutQuorum struct{ bios.Cluster }

func (withoutQuorum) Propose(context.Context, fleet.Body) (any, error) {
	return nil, errors.New("no quorum")
}

func TestRefusedBIOSChangesSendNothing(t *testing.T) {
	r := newBIOSRig(t, bmcsim.HPE, "SER-4711")
	wantRefused := func(why string) {
		t.Helper()
		if _, err := r.set("Sriov", "Disabled"); err == nil || r.h.BIOSWrites() > 0 {
			t.Fatalf("%s: got error %v and %d writes, want an error and no write", why, err, r.h.BIOSWrites())
		}
	}
	for _, fault := range []string{"bios-no-settings", "bios-no-licence"} {
		r.check(r.h.SetFaults(fault))
		wantRefused(fault)
	}
	r.check(r.h.SetFaults("bios-no-registry", "bios-drops"))
	r.Cluster = withoutQuorum{r.node}
	wantRefused("no audit record")
	r.Cluster = r.node
	r.do(fleet.ProtectMachine{MachineID: r.h.id, Protected: true})
	wantRefused("protected")
	r.do(fleet.ProtectMachine{MachineID: r.h.id})
	r.wantState("Sriov", "Disabled", types.BIOSIgnored)

	r.check(r.h.SetFaults("wrong-password"))
	for range 3 {
		_, _ = r.set("Sriov", "Disabled")
	}
	if got := r.h.State().FailedLogins; got != 1 {
		t.Errorf("%d failed logins, want 1", got)
	}
}

func TestAnUnverifiedBMCGetsNoBIOSChange(t *testing.T) {
	r := newBIOSRig(t, bmcsim.HPE, "")
	_, err := r.Read(t.Context(), r.machine(r.h), true)
	r.check(err)
	_, err = r.set("Sriov", "Disabled")
	if p, ok := errors.AsType[*types.Problem](err); !ok || p.Status != http.StatusConflict || r.h.BIOSWrites() > 0 {
		t.Errorf("got %v and %d writes, want a conflict and no write", err, r.h.BIOSWrites())
	}
}
