package lldp

import (
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/agent/ethtool"
	"github.com/lpmos/lpmos/agent/wire"
)

// bench is a listener with one card.
type bench struct {
	*Listener
	t       *testing.T
	card    wire.NIC
	busy    bool
	changes int
	flags   map[string]bool
	refusal error // of setFlag
	sets    int
	deaf    error
}

func (b *bench) join(string) error     { return b.deaf }
func (b *bench) plugged(string) string { return strconv.Itoa(b.changes) }

func (b *bench) flag(_, name string) (bool, error) {
	on, known := b.flags[name]
	if !known {
		return false, ethtool.ErrNoFlag
	}
	return on, nil
}

func (b *bench) setFlag(_, name string, on bool) error {
	b.sets++
	if b.refusal == nil {
		b.flags[name] = on
	}
	return b.refusal
}

// onBench runs a test on a clock of its own.
func onBench(t *testing.T, driver string, test func(*bench)) {
	synctest.Test(t, func(t *testing.T) {
		b := &bench{t: t, card: wire.NIC{Name: "eth0", MAC: "02:00:00:00:00:01", Driver: driver, Link: true}, flags: map[string]bool{}}
		b.Listener = &Listener{cards: b, ports: map[string]*port{}, close: func() {}}
		b.after(0, "no LLDP frames received yet")
		test(b)
	})
}

// after lets time pass, and expects the neighbour's port or the reason for having none.
func (b *bench) after(d time.Duration, want string) {
	b.t.Helper()
	time.Sleep(d)
	neighbour, got := b.Describe(b.card, !b.busy)
	if neighbour != nil {
		got = "port " + neighbour.Port
	}
	if !strings.Contains(got, want) || (want == "") != (got == "") {
		b.t.Errorf("got %q, want %q", got, want)
	}
}

func (b *bench) announce(port string, more ...string) {
	b.hear("eth0", frame(chassis, field(2, "\x05"+port), strings.Join(more, "")))
}

func TestANeighbourLastsForItsTimeToLive(t *testing.T) {
	onBench(t, "igb", func(b *bench) {
		b.hear("eth1", frame(chassis, ethernet17, twoMinutes))
		b.after(givenUp, "check that LLDP is enabled")
		b.announce("1", twoMinutes)
		b.after(119*time.Second, "port 1")
		b.announce("1", twoMinutes)
		b.after(119*time.Second, "port 1")
		b.after(time.Second, "no LLDP frames received;")
		b.announce("1", twoMinutes)
		b.announce("1", field(3, "\x00\x00"))
		b.after(0, "no LLDP frames received;")
	})
}

func TestAMovedCableLosesItsOldPort(t *testing.T) {
	onBench(t, "igb", func(b *bench) {
		b.announce("1", twoMinutes)
		b.after(5*time.Second, "port 1")
		b.changes += 2
		b.announce("2", twoMinutes)
		b.after(5*time.Second, "port 2")
		b.changes, b.card.Link = b.changes+1, false
		b.after(5*time.Second, "")
		b.changes, b.card.Link = b.changes+1, true
		b.after(5*time.Second, "no LLDP frames received yet")
	})
}

func TestOfSeveralSendersOnlyOneSwitchIsBelieved(t *testing.T) {
	onBench(t, "igb", func(b *bench) {
		b.hear("eth0", frame(field(1, "\x04\x02\x00\x00\x00\x00\x01"), ethernet17, twoMinutes))
		b.after(0, "no LLDP frames received yet")
		b.announce("host", twoMinutes)
		b.after(0, "port host")
		b.announce("1", twoMinutes, bridging)
		b.after(0, "port 1")
		for i := range 1000 {
			b.announce(strconv.Itoa(i), twoMinutes, bridging)
		}
		b.after(0, "multiple LLDP neighbors")
		if kept := len(b.ports["eth0"].heard); kept > maxSenders {
			t.Errorf("%d senders are kept", kept)
		}
	})
}

func TestACardThatCannotListenSaysSo(t *testing.T) {
	onBench(t, "igb", func(b *bench) {
		b.deaf = syscall.EPERM
		b.after(0, "cannot listen for LLDP on this NIC (operation not permitted)")
	})
}

func TestASilentE810NamesItsCauseAndIsNotChanged(t *testing.T) {
	onBench(t, "ice", func(b *bench) {
		b.after(interval, "ice.pkg")
		b.flags[iceAgentOn] = true
		b.after(0, "disable the NIC's LLDP agent")
		b.flags[iceAgentOn] = false
		b.after(interval, "check that LLDP is enabled")
		b.Close()
		if b.sets != 0 {
			t.Error("its settings were changed")
		}
	})
}

func TestTheAgentOfASilentX710IsStoppedForTheTimeBeing(t *testing.T) {
	onBench(t, "i40e", func(b *bench) {
		b.flags[i40eAgentOff], b.busy = false, true
		b.after(interval, firmwareKeeps)
		if b.sets != 0 {
			t.Error("the card was reset in the middle of a task")
		}
		b.busy = false
		b.after(0, "no LLDP frames received yet")
		b.after(interval, "no LLDP frames received yet")
		if !b.flags[i40eAgentOff] {
			t.Error("it still runs")
		}
		b.Close()
		if b.flags[i40eAgentOff] || b.sets != 2 {
			t.Errorf("after %d changes the flags are %v", b.sets, b.flags)
		}
	})
	onBench(t, "i40e", func(b *bench) {
		b.flags[i40eAgentOff], b.refusal = false, syscall.EOPNOTSUPP
		b.after(interval, "turning this off failed")
		b.after(interval, "turning this off failed")
		if b.sets != 1 {
			t.Errorf("it was asked %d times", b.sets)
		}
	})
}
