package presence

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// justInstalled has one machine, at 10.1.0.1, whose system has not reported.
func justInstalled(t *testing.T, system wire.Configurer) *rack {
	return justInstalledFrom(t, system, "")
}

// justInstalledFrom is justInstalled for a machine whose agent has another address by now, unless agentIP is empty.
func justInstalledFrom(t *testing.T, system wire.Configurer, agentIP string) *rack {
	r := &rack{state: consensustest.Fleet(t, 1, 0)}
	do := func(b fleet.Body) any {
		if report, ok := b.(fleet.ReportMachine); ok && agentIP != "" {
			report.IP = agentIP
			b = report
		}
		result, err := r.Propose(t.Context(), b)
		if err != nil {
			t.Fatal(err)
		}
		return result
	}
	do(fleet.RaiseLevel{Level: fleet.Level})
	consensustest.Server(0, do) // at level 0, its agent was recorded as outdated
	img := consensustest.Image()
	img.Image.Facts = &wire.ImageFacts{Table: "gpt", Version: wire.FactsVersion, Config: system}
	do(img)
	consensustest.Install(0, 0, func(b fleet.Body) any {
		if r.state.Machines()[0].Installed != nil {
			return nil
		}
		return do(b)
	})
	return r
}

func TestTalosWithoutIPv4IsNotSoughtAtItsOldLease(t *testing.T) {
	w := TalosWatcher{
		Cluster:  justInstalledFrom(t, wire.ConfigTalos, agentAddress6),
		Networks: func() []Network { return []Network{{Prefix: netip.MustParsePrefix("2001:db8:1::/64")}} },
	}
	got, want := w.list(time.Now(), true), []netip.Addr{netip.MustParseAddr(agentAddress6)}
	if len(got) != 1 || !slices.Equal(got[0].addrs, want) {
		t.Errorf("got %v, want one machine at %v", got, want)
	}
}

func TestTalosIsUpWhenItsPortAnswers(t *testing.T) {
	for name, c := range map[string]struct {
		system  wire.Configurer
		network string
		knocks  int
	}{
		"Talos":                  {wire.ConfigTalos, "10.1.0.0/16", 2},
		"another system":         {wire.ConfigCloudInit, "10.1.0.0/16", 0},
		"another node's network": {wire.ConfigTalos, "10.2.0.0/16", 0},
	} {
		r := justInstalled(t, c.system)
		var knocked []string
		w := TalosWatcher{
			Cluster:  r,
			Networks: func() []Network { return []Network{{Prefix: netip.MustParsePrefix(c.network)}} },
			Dial: func(_ context.Context, _, address string) (net.Conn, error) {
				knocked = append(knocked, address)
				if len(knocked) == 1 {
					return nil, syscall.ECONNREFUSED
				}
				conn, _ := net.Pipe()
				return conn, nil
			},
		}
		for range 3 {
			w.round(t.Context(), time.Now(), false)
		}
		if !slices.Equal(knocked, slices.Repeat([]string{"10.1.0.1:50000"}, c.knocks)) {
			t.Errorf("%s: tried %q", name, knocked)
		}
		task := r.state.Task(r.state.Machines()[0].Installed.TaskID)
		said := task.Logs[len(task.Logs)-1].Text
		if up := task.CameUp != nil && strings.Contains(said, "Talos API responded at 10.1.0.1"); up != (c.knocks > 0) {
			t.Errorf("%s: came up %+v, and the task says %q", name, task.CameUp, said)
		}
	}
}
