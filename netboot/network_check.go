package netboot

import (
	"fmt"
	"net/netip"

	"github.com/lpmos/lpmos/netboot/internal/subnetindex"
)

// NetworkError is a setting that does not fit its network.
type NetworkError struct {
	Network netip.Prefix
	Field   string // the configuration key: "network", "range" or "router"
	Problem string
}

func (e *NetworkError) Error() string { return e.Problem }

// CheckNetwork validates a network's range and routers against its subnet. Errors are of type *NetworkError.
func CheckNetwork(n Network) error {
	subnet := n.Prefix.Masked()
	if !subnet.Addr().Is4() {
		return &NetworkError{subnet, "network", fmt.Sprintf("%s is not an IPv4 network", n.Prefix)}
	}
	fits := subnet.Contains(n.Range.First) && subnet.Contains(n.Range.Last)
	if n.Range.IsValid() && !fits {
		return &NetworkError{subnet, "range", fmt.Sprintf("range %s is outside network %s", n.Range, subnet)}
	}
	for _, router := range append([]netip.Addr{n.Router}, n.Options.Routers...) {
		if router.IsValid() && !subnet.Contains(router) {
			return &NetworkError{subnet, "router", fmt.Sprintf("router %s is outside network %s", router, subnet)}
		}
	}
	return nil
}

// CheckNetworks validates all networks of an interface and rejects overlaps, without asking the kernel. own is the
// interface's subnet, or zero if that is unknown. Errors are of type *NetworkError.
func CheckNetworks(in Interface, own netip.Prefix) error {
	all := in.Networks
	if own.IsValid() {
		all = append([]Network{{Prefix: own, Range: in.Range, Router: in.Router, Options: in.Options}}, all...)
	}
	positions := make([]int, len(all))
	for i, n := range all {
		positions[i] = i
		if in.Mode != ModeDHCP {
			n = Network{Prefix: n.Prefix} // range and routers are unused
		}
		if err := CheckNetwork(n); err != nil {
			return err
		}
	}
	sorted := subnetindex.New(positions, func(i int) netip.Prefix { return all[i].Prefix })
	for i := 1; i < len(sorted); i++ {
		a, b := sorted[i-1], sorted[i]
		if b.First <= a.Last {
			earlier := all[min(a.Value, b.Value)].Prefix.Masked()
			later := all[max(a.Value, b.Value)].Prefix.Masked()
			return &NetworkError{later, "network", fmt.Sprintf("networks %s and %s overlap", earlier, later)}
		}
	}
	return nil
}
