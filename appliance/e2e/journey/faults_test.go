//go:build system

package journey

import (
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// nodeFault is one fault of a node that serves lan0 and lan1. Network faults hit lan0.
type nodeFault struct {
	name     string
	packaged bool // it also runs from the .deb under systemd
	apart    bool // it needs mounts or simulated machines, and so a process of its own

	prepare func(*faultRig) // before the first start
	apply   func(*faultRig)

	// With neither an alarm nor a refusal, the node has to serve everything and stay healthy.
	alarm     wantedAlarm
	refusal   string // the node does not start, and its error and doctor both contain this
	unserved  bool   // lan0 cannot be served until the advice is followed
	onlyKnown bool   // until then, only machines with a record are served

	follow  func(r *faultRig, advice string)
	lasting bool // the alarm outlasts the test
}

// A first start with a wrong clock is missing, because a Go program reads the kernel's clock, which no namespace
// changes. See TestAFirstStartWithAWrongClockLeavesUsableCertificates in appliance/trust.
var nodeFaults = []nodeFault{
	{name: "allocation expired in an outage", apart: true, apply: (*faultRig).missAnExpiry}, // first: it takes longest
	{name: "no fault", packaged: true, apply: (*faultRig).restartWithoutAlarms},

	{name: "interface recreated", packaged: true,
		apply: func(r *faultRig) {
			r.sh("ip link del lan0")
			r.connect(r.lan0, "10.0.0.5/24")
		}},
	{name: "interface gone", packaged: true, unserved: true,
		apply:  func(r *faultRig) { r.sh("ip link del lan0") },
		alarm:  wantedAlarm{service.Network, "lan0", service.Down, "does not exist"},
		follow: (*faultRig).createInterface},
	{name: "interface absent at startup", packaged: true, unserved: true,
		apply:  func(r *faultRig) { r.whileStopped(func() { r.sh("ip link del lan0") }) },
		alarm:  wantedAlarm{service.Network, "lan0", service.Down, "does not exist"},
		follow: (*faultRig).createInterface},
	{name: "no address at startup", packaged: true, unserved: true,
		apply:  func(r *faultRig) { r.whileStopped(func() { r.sh("ip address flush dev lan0") }) },
		alarm:  wantedAlarm{service.Network, "lan0", service.Down, "no IPv4 address"},
		follow: (*faultRig).runAdvice},
	{name: "link down", packaged: true, unserved: true,
		apply:  func(r *faultRig) { r.sh("ip link set lan0 down") },
		alarm:  wantedAlarm{service.Network, "lan0", service.Down, "it is down"},
		follow: (*faultRig).runAdvice},
	{name: "no carrier", packaged: true, unserved: true,
		apply: func(r *faultRig) { r.w.sh(r.lan0.Network, "ip link set %s down", r.lan0.port) },
		alarm: wantedAlarm{service.Network, "lan0", service.Down, "no carrier"},
		follow: func(r *faultRig, advice string) {
			r.find(advice, "check the cable and the switch port")
			r.w.sh(r.lan0.Network, "ip link set %s up", r.lan0.port)
		}},
	{name: "new address in the subnet", packaged: true, apply: func(r *faultRig) { r.renumber("10.0.0.6") }},
	{name: "new address in the DHCP range", packaged: true, apply: (*faultRig).renumberIntoTheRange},
	{name: "new address in another subnet", packaged: true, unserved: true,
		apply:  func(r *faultRig) { r.sh("ip address flush dev lan0; ip address add 10.0.7.5/24 dev lan0") },
		alarm:  wantedAlarm{service.Network, "lan0", service.Down, "10.0.7.5"},
		follow: (*faultRig).runAdvice},
	{name: "listen addresses absent at startup", packaged: true,
		prepare: func(r *faultRig) { r.config += "listen: 192.168.7.5:8443\ncluster_listen: 192.168.7.5:4747\n" },
		apply:   func(r *faultRig) { r.whileStopped(func() { r.sh("ip address flush dev office") }) },
		alarm:   wantedAlarm{service.Listener, "listen", service.Down, "192.168.7.5"},
		follow:  (*faultRig).restoreListenAddress},
	{name: "typo in an interface", refusal: "lan9",
		apply:  func(r *faultRig) { r.stopAndEdit("name: lan0", "name: lan9") },
		follow: (*faultRig).correctTypo},
	{name: "typo in a listen address", refusal: "192.168.7.55",
		prepare: func(r *faultRig) { r.config += "listen: 192.168.7.5:8443\n" },
		apply:   func(r *faultRig) { r.stopAndEdit("192.168.7.5:", "192.168.7.55:") },
		follow:  (*faultRig).correctTypo},
	{name: "second NIC answers ARP", packaged: true,
		apply:  (*faultRig).plugSecondNIC,
		alarm:  wantedAlarm{service.ARP, "lan0", service.Warning, "spare"},
		follow: (*faultRig).silenceSecondNIC},
	{name: "relayed network without a route", packaged: true,
		apply:  func(r *faultRig) { r.addRelayedNetwork("10.0.0.5") },
		alarm:  wantedAlarm{service.Relay, "10.9.0.0/24", service.Warning, "no route"},
		follow: (*faultRig).addRoute},
	{name: "relay sends to an unserved interface", packaged: true,
		apply: func(r *faultRig) {
			r.sh("ip route add 10.9.0.0/24 via 10.0.0.254")
			r.addRelayedNetwork("192.168.7.5")
		},
		alarm:  wantedAlarm{service.Relay, "10.9.0.0/24", service.Down, "192.168.7.5 on office"},
		follow: (*faultRig).redirectRelay},
	{name: "firewall drops requests", unserved: true,
		apply:  func(r *faultRig) { r.addFirewall("input", "iifname lan0") },
		alarm:  wantedAlarm{service.DHCP, "lan0", service.Down, "are not answered"},
		follow: (*faultRig).openFirewall},
	{name: "firewall drops responses", packaged: true, unserved: true,
		apply: func(r *faultRig) { r.addFirewall("output", "oifname lan0") },
		alarm: wantedAlarm{service.DHCP, "lan0", service.Down, "are not answered"},
		follow: func(r *faultRig, advice string) {
			r.find(advice, "allow UDP port 67 in and out")
			r.sh("nft insert rule inet host rules udp sport 67 accept")
		}},

	{name: "hung disk", apart: true, onlyKnown: true,
		prepare: (*faultRig).mountFreezableDisk,
		apply:   (*faultRig).freezeDisk,
		alarm:   wantedAlarm{service.Leases, "", service.Down, "is not responding"},
		follow:  (*faultRig).thawDisk},
	{name: "full disk", apart: true,
		prepare: (*faultRig).mountSmallDisk,
		apply:   (*faultRig).fillDisk,
		alarm:   wantedAlarm{service.Disk, "", service.Down, "is full"},
		follow:  (*faultRig).freeSpace},
	{name: "damaged lease file", lasting: true,
		apply:  (*faultRig).damageLeaseFile,
		alarm:  wantedAlarm{service.Leases, "", service.Warning, "leases.db was damaged"},
		follow: (*faultRig).bootDuringTheHold},
	{name: "damaged newest snapshot",
		apply:  (*faultRig).damageNewestSnapshot,
		alarm:  wantedAlarm{service.Log, "", service.Warning, "without loss"},
		follow: (*faultRig).runAdvice},
	{name: "damaged log without loss",
		apply:  (*faultRig).truncateLog,
		alarm:  wantedAlarm{service.Log, "", service.Warning, "without loss"},
		follow: (*faultRig).runAdvice},
	{name: "damaged log with lost entries", refusal: "lpmos recover --yes",
		apply:  (*faultRig).damageLastChange,
		follow: (*faultRig).recoverLog},
	{name: "damaged image chunk", apart: true,
		apply:  (*faultRig).installFromDamagedImage,
		alarm:  wantedAlarm{service.Images, "", service.Warning, "image tiny cannot be installed"},
		follow: (*faultRig).importAgain},

	{name: "slow start after kill -9", apply: (*faultRig).killAndStartSlowly},
}

// TestSingleNodeFaults checks that after any one fault, a node serves what it still can, and names the rest with a fix
// that works.
//
//tier:no-qemu
func TestSingleNodeFaults(t *testing.T) {
	binary := thisBuild(t)
	var rows errgroup.Group
	rows.SetLimit(8) // they mostly wait, so t.Parallel, with one for each core, would be slow
	for _, f := range nodeFaults {
		rows.Go(func() error {
			t.Run(f.name, func(t *testing.T) {
				if f.apart && testkit.RanApart(t) {
					return
				}
				f.run(newFaultRig(t, newPlainNode(t, binary)))
			})
			return nil
		})
	}
	_ = rows.Wait() // the rows report their own failures
}

// TestSingleNodeFaultsUnderSystemd repeats the network faults within the limits of the packaged unit.
//
//tier:no-qemu
func TestSingleNodeFaultsUnderSystemd(t *testing.T) {
	needDebian(t)
	packagesOf(t, "last")
	isolated(t, func() {
		d := bootDebian(t)
		d.run("dpkg -i /mnt/last/*.deb")
		d.must(shell("ip link del eth0")) // its other end is in lan0's subnet
		for _, f := range nodeFaults {
			if f.packaged {
				t.Run(f.name, func(t *testing.T) { f.run(newFaultRig(t, newPackagedNode(t, d))) })
			}
		}
	})
}

func (f nodeFault) run(r *faultRig) {
	if f.prepare != nil {
		f.prepare(r)
	}
	r.startWithRecords()
	r.say("applying the fault")
	f.apply(r)

	switch {
	case f.refusal != "":
		f.follow(r, r.wantRefusal(f.refusal))
	case f.alarm != wantedAlarm{}:
		advice := r.awaitAlarm(f.alarm)
		r.wantDoctorToName(f.alarm, advice)
		switch {
		case f.onlyKnown:
			r.awaitLease(r.discover(r.lan0.known))
		case f.unserved:
			r.wantServed(r.lan1)
		default:
			r.wantServed(r.lan1)
			r.wantServed(r.lan0)
		}
		f.follow(r, advice)
	}

	r.wantServed(r.lan0)
	r.wantServed(r.lan1)
	if f.lasting {
		r.awaitAlarm(f.alarm)
	} else {
		r.awaitHealthy()
	}
	r.wantRecords()
	r.wantSameUnprivilegedProcess()
}
