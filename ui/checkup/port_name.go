package checkup

import (
	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/agent/wire"
)

var (
	// An index, or a MAC that was sent as text.
	noName = lazyregexp.New(`^(?:\d+|[[:xdigit:]]{2}(?:[:.-]?[[:xdigit:]]{2}){5})$`)
	// Junos names a port with its unit, as in xe-0/0/17.0, and Comware adds the word "Interface".
	interfaceName = lazyregexp.New(`^((?:(?:fe|ge|mge|xe|xle|et)-\d+/\d+/\d+|[A-Za-z-]*(?:Ethernet|GigE) ?\d+(?:/\d+)*|(?:Eth|Gi|Te)\d+(?:/\d+)+|swp\d+(?:s\d+)?|(?:me|em|fxp)\d)(?::\d+)?)(?:\.0| Interface)?$`)
	// As in "Alcatel-Lucent OS6860 GNI 1/1/21".
	omniSwitchPort = lazyregexp.New(`^Alcatel-Lucent (?:\S+ )*?(\d+(?:/\d+)+[A-D]?)(?: |$)`)
	// Nokia's SR OS, once Alcatel's, as in "1/1/c3/1, 100-Gig Ethernet, to web-17".
	serviceRouterPort = lazyregexp.New(`^(\d+(?:/c?\d+){2,}), .*Ethernet`)
)

// PortName is what the switch's own command line calls a port. Some switches send an index as the port's
// id, and its name in the description. But a description may also be whatever an operator has typed, and
// may name the far end of the cable, so only the forms that switches write by themselves count.
func PortName(n *wire.Neighbour) string {
	description := n.Port // the agent has put it there if the id was a MAC
	if noName.MatchString(n.Port) {
		description = n.Description
	}
	for _, form := range []*lazyregexp.Regexp{interfaceName, omniSwitchPort, serviceRouterPort} {
		if found := form.FindStringSubmatch(description); found != nil {
			return found[1]
		}
	}
	return n.Port
}
