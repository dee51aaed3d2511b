package hostnet

import (
	"fmt"
	"net/netip"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/netboot"
)

// InspectIPv6 is Inspect for an interface's first IPv6 network. The NIC of the result is not set. An address that
// the kernel still checks for duplicates is reported, but is no error, because it may soon be usable.
func (u *Used) InspectIPv6(in netboot.Interface, nic netboot.NIC) Status {
	if len(in.IPv6) == 0 {
		return Status{Report: service.Report{Service: service.Network, Subject: in.Name, State: service.OK}}
	}
	network := in.IPv6[0]
	last := u.IPv6[in.Name]
	wasUsed := last.Masked() == network
	if nic.Index == 0 {
		return Status{Err: netboot.MissingInterface(in.Name), MayBeTypo: !wasUsed, Report: reportUnusable(in, nic, nil)}
	}

	status := Status{Report: reportUsable(in, nic, nil)}
	addr, flags, _ := netboot.OwnIPv6(nic.Index, network) // an interrupted list is still used
	own := netip.PrefixFrom(addr, network.Bits())
	if own.IsValid() {
		u.setIPv6(in.Name, own)
	}
	var cause, fix string
	switch {
	case !own.IsValid():
		if !wasUsed {
			last = netip.PrefixFrom(network.Addr().Next(), network.Bits())
		}
		cause = fmt.Sprintf("it has no address in %s", network)
		fix = addCommands(in.Name, []netip.Prefix{last})
		if !nic.Up { // which removes all IPv6 addresses
			fix = upCommand(in.Name) + " && " + fix
		}
		status.Err = fmt.Errorf("interface %s has no address in %s, the first network in its ipv6 setting; "+
			"assign one, for example: %s", in.Name, network, fix)
		status.MayBeTypo = !wasUsed
	case status.Report.State != service.OK: // without a carrier, addresses stay tentative
		return status
	case flags&unix.IFA_F_DADFAILED != 0:
		cause = fmt.Sprintf("another host uses its address %s", own.Addr())
		fix = fmt.Sprintf("remove it with sudo ip address del %s dev %s, and add a free address", own, service.ShellWord(in.Name))
	case flags&unix.IFA_F_TENTATIVE != 0:
		cause = fmt.Sprintf("its address %s is still tentative", own.Addr())
		fix = "wait a few seconds for duplicate address detection to finish"
	default:
		return status
	}
	status.Report = InterfaceDown(in.Name, cause, fix)
	if in.Mode != netboot.ModeOff {
		status.Report.State = service.Warning
		status.Report.Problem = fmt.Sprintf("interface %s is not served over IPv6: %s", in.Name, cause)
	}
	return status
}

func (u *Used) setIPv6(name string, own netip.Prefix) {
	if u.IPv6[name] == own {
		return
	}
	if u.IPv6 == nil {
		u.IPv6 = map[string]netip.Prefix{}
	}
	u.IPv6[name] = own
	u.unsaved = true
}
