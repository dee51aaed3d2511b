//go:build system

package journey

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"

	"github.com/lpmos/lpmos/appliance/lab/sim"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/client"
)

// restarted is a simulated machine with a BMC, which is installed again and again with a restart.
type restarted struct {
	*site
	mac     string
	ordered int // installs
}

// newRestarted returns once the machine waits in the agent and the cluster knows its BMC.
func (s *site) newRestarted() *restarted {
	s.Helper()
	listener, err := net.Listen("tcp", "10.0.0.250:0")
	s.must(err)
	var running sync.WaitGroup
	s.Cleanup(running.Wait)
	macs := make(chan string, 1)
	o := sim.Options{Device: "eth0", Dir: s.hosts[0].root + "/disks", First: 1000, Machines: 1, Short: 64 << 10, Quick: true, Say: s.say,
		AddBMC: func(ctx context.Context, _ int, _, mac string, config bmcsim.Config) error {
			config.User, config.Password = "root", loopbackPassword
			running.Go(func() { _ = bmcsim.New(config).ServeRedfish(ctx, listener) }) // until the test ends
			macs <- mac
			return nil
		}}
	running.Go(func() {
		defer close(macs)
		if _, err := sim.Run(s.Context(), o); err != nil {
			s.Errorf("the machine with a BMC: %v", err)
		}
	})
	m := &restarted{site: s, mac: <-macs}
	first := s.hosts[0]
	s.await("the machine with a BMC has reported", func(ctx context.Context) error {
		_, err := first.Plan(ctx, api.TaskRequest{TargetMAC: m.mac, OSType: "tiny"})
		if err == nil {
			_, err = first.try("lpmos machine show " + m.mac)
		}
		return err
	})
	first.run(fmt.Sprintf("echo '%s' | lpmos bmc-network add 10.0.0.0/24 --user root --password-file /dev/stdin; lpmos machine bmc %s redfish://%s",
		loopbackPassword, m.mac, listener.Addr()))
	return m
}

// install approves the next install at a host, and does not wait for it.
func (m *restarted) install(h *host) {
	m.Helper()
	h.run("lpmos install " + m.mac + " --image tiny --restart --erase-data --confirm 1")
	m.ordered++
}

// awaitInstalls waits until every node knows that each install has come up.
func (m *restarted) awaitInstalls() {
	m.Helper()
	for _, h := range m.hosts {
		m.await(h.name+" has every install with a restart", func(ctx context.Context) error {
			all, err := h.Tasks(ctx, client.TaskFilter{})
			if err != nil {
				return err
			}
			own := slices.DeleteFunc(all, func(t api.Task) bool { return t.TargetMAC != m.mac })
			for _, t := range own {
				if t.CameUp == nil {
					return fmt.Errorf("task %s is %s and has not come up: %v", t.ID, t.Status, t.Logs)
				}
			}
			if len(own) != m.ordered {
				return fmt.Errorf("it has %d of %d", len(own), m.ordered)
			}
			return nil
		})
	}
	m.say("all nodes have %d installs with a restart", m.ordered)
}
