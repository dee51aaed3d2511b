//go:build system

package journey

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/lpmos/lpmos/appliance/lab/sim"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// dashboard is a client of the node's TCP port, which unlike its local socket needs a token.
func (r *faultRig) dashboard(token string) *client.Client {
	dial := func(_ context.Context, network, address string) (conn net.Conn, err error) {
		err = r.node.network().Do(func() error {
			conn, err = net.Dial(network, address)
			return err
		})
		return conn, err
	}
	c, err := client.New("http://127.0.0.1:8080", &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}})
	r.must(err)
	return c.With(client.Key{Token: token})
}

func (r *faultRig) addToken(name string) string {
	token := r.find(r.lpmos("token", "add", name, "--role", "admin"), `lpat_\w+`)
	_, err := r.dashboard(token).Policy(r.Context())
	r.must(err)
	return token
}

// wantTokenRefused checks the node's first answer.
func (r *faultRig) wantTokenRefused() {
	c := r.dashboard(r.token)
	var status int
	testkit.Wait{Every: 20 * time.Millisecond}.Until(r, "the node answers", func() bool {
		_, err := c.Policy(r.Context())
		if err == nil {
			r.Fatal("the node accepts a revoked token")
		}
		status = client.StatusOf(err)
		return status != 0 && status < http.StatusInternalServerError
	})
	if status != http.StatusUnauthorized {
		r.Errorf("a revoked token gets status %d", status)
	}
}

// killAndStartSlowly puts a revocation and a reservation at the end of a long log, and uses both during its replay.
func (r *faultRig) killAndStartSlowly() {
	r.token = r.addToken("old")
	for round := range 1300 { // the replay has to outlast the rest of the start
		list := "name,mac,note\n"
		for i := range 40 {
			list += fmt.Sprintf("m%d,52:54:00:00:07:%02x,round %d\n", i, i, round)
		}
		_, err := r.api.ImportMachines(r.Context(), strings.NewReader(list), client.ImportOptions{})
		r.must(err)
	}
	const mac, addr = "52:54:00:00:00:30", "10.0.0.30"
	r.lpmos("machine", "add", "latest", "--mac", mac, "--address", addr+"/24")
	r.lpmos("token", "revoke", "old")
	node := r.plain()
	node.kill()

	latest := r.discover(r.newClient(r.lan0.dhcpLAN, mac))
	node.launch()
	slow, cancel := context.WithTimeout(r.Context(), time.Minute)
	var throttle sync.WaitGroup
	defer throttle.Wait()
	defer cancel()
	throttle.Go(func() {
		for pause(slow, 10*time.Millisecond) {
			_ = node.Process.Signal(syscall.SIGSTOP) // awaitReady reports a node that has ended
			pause(slow, 200*time.Millisecond)
			_ = node.Process.Signal(syscall.SIGCONT)
		}
	})
	r.wantTokenRefused()
	if got, _ := r.awaitLease(latest); got != addr {
		r.Errorf("the latest machine got %s, want %s", got, addr)
	}
	cancel()
	r.must(node.awaitReady())
	r.pid = r.processField("Pid")
}

// missAnExpiry keeps the node down from an allocation's warning until after its expiry.
func (r *faultRig) missAnExpiry() {
	// With AddBMC, the machine keeps running and can be erased.
	r.powerOn(sim.Options{AddBMC: func(context.Context, int, string, string, bmcsim.Config) error { return nil }})
	name := r.awaitMachine("state=discovered", func(types.Machine) bool { return true }).ID
	r.lpmos("pool", "add", "lab", "--select", "state=discovered")
	r.lpmos("pool", "approve", "lab", "--over-cap", "--confirm", "1")
	r.awaitMachine("is:free", func(types.Machine) bool { return true })
	r.lpmos("machine", "allocate", "--pool", "lab", "--for", "tests", "--until", "2m") // with 30 s of notice
	warned := r.awaitMachine("is:held", func(m types.Machine) bool { return m.Pool.Allocation.Ending }).Pool.Allocation
	r.plain().kill()
	testkit.Until(r, "the allocation has expired", func() bool { return time.Now().After(warned.Until) })

	back := time.Now()
	r.start()
	m := r.awaitMachine("pool=lab", func(m types.Machine) bool {
		return m.Pool.State != types.MemberHeld || !m.Pool.Allocation.Until.Equal(warned.Until)
	})
	if m.Pool.State != types.MemberHeld || m.Pool.Allocation.Until.Before(back.Add(25*time.Second)) {
		r.Fatalf("the machine is %s with the allocation %+v, want a new notice period", m.Pool.State, m.Pool.Allocation)
	}
	r.lpmos("machine", "extend", name, "--until", "1d")
}

// awaitMachine waits for the one machine that matches a filter and a condition.
func (r *faultRig) awaitMachine(filter string, holds func(types.Machine) bool) (found types.Machine) {
	r.Helper()
	r.await("a machine matches "+filter, func(ctx context.Context) error {
		machines, err := r.api.SelectMachines(ctx, filter)
		if len(machines) != 1 || !holds(machines[0]) {
			return errors.Join(err, fmt.Errorf("the matches are %+v", machines))
		}
		found = machines[0]
		return nil
	})
	return found
}
