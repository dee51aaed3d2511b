package checkup

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// Bond is a bond that a machine is to get.
type Bond struct {
	Name string
	Mode string
	MACs []string
}

const lacp = "802.3ad"

// BondsOf finds the bonds among the links of a network.
func BondsOf(links []wire.Link) (bonds []Bond) {
	for _, l := range links {
		if l.Bond == nil {
			continue
		}
		b := Bond{Name: l.Name, Mode: l.Bond.Mode}
		for _, card := range links {
			if slices.Contains(l.Bond.Cards, card.Name) {
				b.MACs = append(b.MACs, card.MAC)
			}
		}
		bonds = append(bonds, b)
	}
	return bonds
}

// Misfits says why the machine's cables do not fit the bond. What a switch does not announce is no misfit.
func (b Bond) Misfits(m *fleet.Machine) (misfits []string) {
	if m.Readings == nil {
		return nil // the plan already lists the NICs that had no link in the report
	}
	add := func(format string, args ...any) {
		misfits = append(misfits, "bond "+b.Name+" "+fmt.Sprintf(format, args...))
	}
	var linked []Cable
	for _, c := range Cables(m) {
		switch {
		case !slices.Contains(b.MACs, c.MAC):
		case c.Link:
			linked = append(linked, c)
		default:
			add("has a cabling problem: NIC %s has no link", c.MAC)
		}
	}
	if speeds := distinct(linked, speedOf); len(speeds) > 1 {
		add("has a cabling problem: the link speeds differ (%s)", strings.Join(speeds, " and "))
	}
	if vlans := distinct(linked, vlanOf); len(vlans) > 1 {
		add("has a cabling problem: the switch ports are in different VLANs (%s)", strings.Join(vlans, " and "))
	}
	if b.Mode != lacp {
		return misfits
	}
	if single := distinct(linked, unaggregatedPort); len(single) > 0 {
		// The agent speaks no LACP, and some switches call a port aggregated only once its partner does.
		add("may not work: it uses LACP, but the switch reports no link aggregation on %s", strings.Join(single, " and "))
	}
	if len(distinct(linked, chassisOf)) > 1 {
		add("may not work: its NICs connect to different switches (%s), and LACP across switches requires MLAG", strings.Join(distinct(linked, switchOf), " and "))
	}
	return misfits
}

// distinct lists the values that the cables have, without the empty one.
func distinct(cables []Cable, value func(Cable) string) (values []string) {
	for _, c := range cables {
		if v := value(c); v != "" && !slices.Contains(values, v) {
			values = append(values, v)
		}
	}
	return values
}

func speedOf(c Cable) string {
	if c.SpeedMbps == 0 {
		return ""
	}
	return Speed(c.SpeedMbps)
}

func vlanOf(c Cable) string {
	if c.Neighbour == nil || c.Neighbour.VLAN == 0 {
		return ""
	}
	return strconv.Itoa(c.Neighbour.VLAN)
}

func unaggregatedPort(c Cable) string {
	if n := c.Neighbour; n != nil && n.Aggregated != nil && !*n.Aggregated {
		return n.Switch + " port " + n.Port
	}
	return ""
}

func chassisOf(c Cable) string {
	if c.Neighbour == nil {
		return ""
	}
	return c.Neighbour.Chassis
}

func switchOf(c Cable) string {
	if c.Neighbour == nil {
		return ""
	}
	return c.Neighbour.Switch
}
