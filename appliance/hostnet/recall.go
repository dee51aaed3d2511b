package hostnet

import (
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"net/url"
	"slices"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot"
)

// Recall returns what a stopped node has used before. Releases up to 0.5.0 kept no file, and a file can be damaged.
// If an interface or address is absent then, the node's record in the Raft log takes the place of the file.
func Recall(cfg config.Config, raftDir string, log *slog.Logger) Used {
	used, err := Load(cfg.DataDir)
	if err == nil {
		return used
	}
	if !errors.Is(err, fs.ErrNotExist) {
		log.Warn("cannot read which interfaces this node has used; the file will be written again", "err", err)
		used.unsaved = true
	}
	unusable := unusableInterfaces(cfg)
	if len(unusable) == 0 && tryListen(cfg.Listen) == nil && tryListen(cfg.ClusterListen) == nil {
		return used
	}
	// The log is read without starting Raft, so that peers never learn a mistyped address.
	stopped, err := consensus.OpenSurvivor(raftDir, log)
	if err != nil {
		return used // a new node has used nothing
	}
	defer func() { _ = stopped.Close() }() // it was only read
	if record := stopped.Record(); record != nil {
		used.addRecord(record, unusable, isOnHost)
	}
	return used
}

// WithoutAbsent returns the configuration without the interfaces and listen addresses whose absence does not keep
// the node from starting.
func (u *Used) WithoutAbsent(cfg config.Config) config.Config {
	cfg.Interfaces = slices.DeleteFunc(slices.Clone(cfg.Interfaces), func(c config.Interface) bool {
		_, status := u.inspectConfigured(c)
		return status.Err != nil && !status.MayBeTypo
	})
	for _, address := range []*string{&cfg.Listen, &cfg.ClusterListen} {
		if _, ok := u.AbsentListener(*address, tryListen(*address)); ok {
			*address = ""
		}
	}
	return cfg
}

// inspectConfigured returns the zero Status for an interface that is off or cannot be examined.
func (u *Used) inspectConfigured(c config.Interface) (netboot.Interface, Status) {
	in, err := c.Netboot()
	if err != nil || c.Mode == string(netboot.ModeOff) {
		return in, Status{}
	}
	nic, err := netboot.ReadNIC(in.Name)
	if err != nil {
		return in, Status{}
	}
	status, status6 := u.Inspect(in, nic), u.InspectIPv6(in, nic)
	if status.Err == nil || status6.MayBeTypo {
		return in, status6
	}
	return in, status
}

// unusableInterfaces returns the interfaces that would have a boot URL, but cannot be served.
func unusableInterfaces(cfg config.Config) (unusable []netboot.Interface) {
	for _, c := range cfg.Interfaces {
		in, status := new(Used).inspectConfigured(c)
		if status.Err != nil && c.Answers() {
			unusable = append(unusable, in)
		}
	}
	return unusable
}

func isOnHost(addr netip.Addr) bool {
	all, err := net.InterfaceAddrs()
	return err != nil || containsAddress(all, addr)
}

// addRecord adds what a node's record shows. It has addresses but no interface names, so an unusable interface
// counts as used if a boot address that fits it is gone from the host. With a mistyped name, the address is still
// there. Both lists are in the order of the configuration file.
func (u *Used) addRecord(record *fleet.Node, unusable []netboot.Interface, onHost func(netip.Addr) bool) {
	addresses := []netip.Addr{hostOf(record.Address), hostOf("//" + record.ClusterAddress)}
	for _, text := range record.Subnets {
		own, _ := netip.ParsePrefix(text) // an invalid one is left out below
		addresses = append(addresses, own.Addr())
	}
	var gone []netip.Addr
	for _, text := range record.BootURLs {
		addr := hostOf(text)
		addresses = append(addresses, addr)
		if addr.Is4() && !onHost(addr) {
			gone = append(gone, addr)
		}
	}
	for _, addr := range addresses {
		if addr.IsValid() {
			u.SetListener(addr.String(), addr)
		}
	}
	for _, in := range unusable {
		for _, addr := range addresses {
			if len(in.IPv6) > 0 && in.IPv6[0].Contains(addr) && !onHost(addr) {
				u.setIPv6(in.Name, netip.PrefixFrom(addr, in.IPv6[0].Bits()))
			}
		}
		if in.Mode != netboot.ModeOff {
			gone = u.claimAddresses(in, gone, record)
		}
	}
}

// claimAddresses remembers an interface with those of the addresses that fit it, and returns the others.
func (u *Used) claimAddresses(in netboot.Interface, gone []netip.Addr, record *fleet.Node) []netip.Addr {
	if in.Mode == netboot.ModeDirect { // the record lists no network for it
		i := slices.IndexFunc(gone, func(addr netip.Addr) bool { return len(withPrefixes(record.Networks, addr)) == 0 })
		if i < 0 {
			return gone
		}
		u.setInterface(in.Name, withPrefixes(record.Subnets, gone[i]))
		return slices.Delete(gone, i, i+1)
	}
	own, err := netboot.PrimaryFirst(in, withPrefixes(record.Networks, gone...))
	if err != nil {
		return gone
	}
	served, _ := servedAddresses(in, own, nil)
	u.setInterface(in.Name, served)
	return slices.DeleteFunc(gone, func(addr netip.Addr) bool {
		return slices.ContainsFunc(served, func(p netip.Prefix) bool { return p.Addr() == addr })
	})
}

// withPrefixes gives each address the prefix length of its subnet, and leaves out those that are in none.
func withPrefixes(subnets []string, addresses ...netip.Addr) (found []netip.Prefix) {
	for _, addr := range addresses {
		for _, text := range subnets {
			if subnet, err := netip.ParsePrefix(text); err == nil && subnet.Contains(addr) {
				found = append(found, netip.PrefixFrom(addr, subnet.Bits()))
				break
			}
		}
	}
	return found
}

// hostOf returns the zero Addr unless the URL's host is an IP address.
func hostOf(rawURL string) netip.Addr {
	parsed, err := url.Parse(rawURL)
	if err != nil {
		return netip.Addr{}
	}
	addr, _ := netip.ParseAddr(parsed.Hostname())
	return addr
}
