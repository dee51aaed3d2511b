package lab

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// fleetForTest is "lab fleet": it prints its arguments and where it runs, and exits as instructed.
func fleetForTest() error {
	plan, err := io.ReadAll(os.Stdin)
	if err != nil {
		return err
	}
	card, err := net.InterfaceByName(cableEnd)
	if err != nil {
		return err
	}
	addrs, err := card.Addrs()
	if err != nil {
		return err
	}
	fmt.Println(string(plan), addrs[0], card.HardwareAddr)
	switch string(plan) {
	case "fail":
		return errors.New("two machines\nare missing")
	case "stay":
		ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
		defer stop()
		<-ctx.Done()
		time.Sleep(200 * time.Millisecond) // a real fleet takes a while to stop
	}
	return nil
}

// A fleet has its own card on the nodes' network, sends its output to its caller, and ends with the
// caller.
func TestAFleetRunsOnTheRacksWire(t *testing.T) {
	t.Parallel()
	r := testRack(t, Options{Simulated: true, Nodes: 2})
	c := r.Client()
	if s, err := c.State(patience(t)); err != nil || !s.Simulated || len(s.Machines) != 0 {
		t.Fatalf("%+v, %v", s, err)
	}
	var out bytes.Buffer
	if err := c.Simulate(patience(t), []byte("hello"), &out); err != nil || out.String() != "hello "+fleetPrefix+" "+fleetCard+"\n" {
		t.Errorf("%q, %v", out.String(), err)
	}
	out.Reset()
	if err := c.Simulate(patience(t), []byte("fail"), &out); err == nil || err.Error() != "two machines; are missing" || !strings.HasPrefix(out.String(), "fail ") {
		t.Errorf("a fleet that fails: %q, %v", out.String(), err)
	}

	ctx, cancel := context.WithCancel(patience(t))
	says, ended := newEvents(), make(chan error)
	go func() { ended <- c.Simulate(ctx, []byte("stay"), says) }()
	says.wait(patience(t), t, "stay ")
	if err := c.Simulate(patience(t), []byte("hello"), io.Discard); err == nil || !strings.Contains(err.Error(), "another fleet is already running") {
		t.Errorf("a second fleet: %v", err)
	}
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("a fleet that nobody wants any more: %v", err)
	}
	if err := c.Simulate(patience(t), []byte("hello"), io.Discard); err != nil {
		t.Errorf("a fleet right after Ctrl-C on the previous one: %v", err)
	}
}

func TestAFleetNeedsARackOfItsOwn(t *testing.T) {
	t.Parallel()
	r := testRack(t, Options{StartOff: true})
	if err := r.Client().Simulate(patience(t), []byte("hello"), io.Discard); err == nil || !strings.Contains(err.Error(), "lab sim create its own rack") {
		t.Errorf("on a rack of QEMU machines: %v", err)
	}
	o := Options{Dir: t.TempDir(), Simulated: true, Machines: 3}
	if _, err := o.withDefaults(); err == nil || !strings.Contains(err.Error(), "machines in a simulated fleet's rack 3") {
		t.Errorf("machines beside a fleet: %v", err)
	}
	o.Machines = 0
	if o, err := o.withDefaults(); err != nil || o.Machines != 0 {
		t.Errorf("%+v, %v", o, err)
	}
	o.Firmware = []string{"bios", "uefi"} // the default of lpmos lab up
	want := []need{{"ip", "iproute2"}}
	if got := needs(o); !slices.Equal(got, want) {
		t.Errorf("a fleet needs %v, want %v", got, want)
	}
}
