package fleet

import (
	"strings"
	"testing"
)

const (
	ipv6MAC        = "52:54:00:00:06:01"
	relayedAddress = "2001:db8:9:0:5054:ff:fe00:601"
)

func ipv6Node() PutNode {
	return PutNode{Node{ID: "n6", Level: Level, BootURLs: []string{"http://[2001:db8:1::1]:80"},
		Networks6: []string{"2001:db8:1::/64", "2001:db8:9::/64"}}}
}

func reportBehindIPv6Relay(boot string, dualStack bool) ReportMachine {
	return ReportMachine{NewID: "m6-1", BootID: boot, SessionHash: boot, MAC: ipv6MAC, IP: relayedAddress, DualStack: dualStack,
		Inventory: inventory("", "SER-IPV6", []string{ipv6MAC}, sda())}
}

func ipv6InLog(do func(Body)) {
	do(ipv6Node())
	do(reportBehindIPv6Relay("ipv6-only", false))
	do(AskBoot{ID: "b6", MachineID: "m6-1", Profile: "rescue", Token: "boot-6"}) // refused
	do(reportBehindIPv6Relay("dual-stack", true))
}

func TestARefusalOverIPv6NamesTheWayOut(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, ipv6Node(), reportBehindIPv6Relay("first", false), LeaveAgent{SessionHash: "first"})
	rescue := func() error { return r.s.Profile("rescue").fits(r.machine("m6-1"), r.s) }

	r.must(PutNode{Node{ID: "n4", Level: Level, BootURLs: []string{"http://10.0.0.1:80"}}})
	want := "lpmos machine boot " + r.machine("m6-1").Name + " agent"
	if err := rescue(); err == nil || !strings.Contains(err.Error(), want) {
		t.Fatalf("got %v, want a refusal that names %q", err, want)
	}
	r.must(AskBoot{ID: "b6", MachineID: "m6-1", Profile: "agent", Token: "boot-6"}, reportBehindIPv6Relay("second", true))
	if err := rescue(); err != nil {
		t.Errorf("after a report from a dual-stack network: got %v, want no refusal", err)
	}
}
