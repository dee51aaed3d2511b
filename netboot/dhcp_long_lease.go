package netboot

import (
	"context"
	"net/netip"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/lpmos/lpmos/netboot/lease"
)

// A system with a permanent address can get a lease of days, and so outlive its nodes. It is told to renew as
// often as any other. So nearly the whole lease is left when a node fails, and changes reach it as soon as before.

const (
	// PermanentLeaseMost is the longest Interface.PermanentLease.
	PermanentLeaseMost = 30 * 24 * time.Hour
	// leaseAhead is how much more the cluster is asked for, so that a machine costs one log entry a day.
	leaseAhead = 24 * time.Hour
	// extendTime is how long an ACK waits for the cluster. Clients repeat their REQUEST after two to four seconds.
	extendTime = time.Second
	// agentClass is option 60 of the agent, which is of no use without a node.
	agentClass = "LPMOS-agent"
)

// LongLeases is the cluster's record of leases that are longer than LeaseMost.
type LongLeases interface {
	// Until returns when the NIC's long lease on addr expires, or zero if there is no such lease. It reads only memory.
	Until(mac string, addr netip.Addr) time.Time
	// Extend asks the cluster to keep a known machine's address for longer, and waits for the answer.
	Extend(ctx context.Context, l lease.Lease) error
	// Took reports that a system has this address now, and so no other in its network. It does not block.
	Took(mac string, addr netip.Prefix)
}

// fromSystem reports whether the request is from an operating system, and not from firmware or the agent.
func (r request) fromSystem() bool {
	return !r.machine.Firmware.Netboots() && string(r.pkt.Options[optVendorClass]) != agentClass
}

// wantedLease is the long lease that the client should get for its permanent address, or 0.
func (r *responder) wantedLease(req request) time.Duration {
	if r.long == nil || r.link.PermanentLease == 0 || !req.fromSystem() || r.reserved.optionsFor(req.machine.MAC).LeaseTime != 0 {
		return 0
	}
	wanted := req.leaseTime(r.link.PermanentLease)
	if wanted <= r.leaseFor(req) {
		return 0
	}
	return wanted
}

// longLease is as much of wantedLease as the cluster has on record.
func (r *responder) longLease(req request, addr netip.Addr) time.Duration {
	wanted := r.wantedLease(req)
	if wanted == 0 {
		return 0
	}
	return min(wanted, r.long.Until(req.machine.MAC, addr).Sub(r.now()))
}

// ackFixed acknowledges a permanent address. If the cluster does not answer in time, the lease is shorter.
func (r *responder) ackFixed(ctx context.Context, req request, addr netip.Addr) (reply, bool) {
	ack := func() (reply, bool) { return r.lease(ctx, req, dhcpv4.MessageTypeAck, addr), true }
	wanted := r.wantedLease(req)
	if r.longLease(req, addr) == wanted {
		return ack()
	}
	return reply{later: func(ready func(finish)) {
		go ready(func() (reply, bool) {
			asking, cancel := context.WithTimeout(ctx, extendTime)
			defer cancel()
			err := r.long.Extend(asking, lease.Lease{MAC: req.machine.MAC, Addr: addr, Until: r.now().Add(wanted + leaseAhead)})
			if err != nil {
				r.warn(req, "issued a lease shorter than permanent_lease_time because the cluster could not record it", "addr", addr, "err", err)
			}
			return ack()
		})
	}}, true
}
