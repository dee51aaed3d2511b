package lab

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strconv"

	"go.yaml.in/yaml/v4"
)

// Node is one node of the rack as it is built.
type Node struct {
	Name   string `json:"name"` // n1, n2, ...
	Region string `json:"region"`
	Dir    string `json:"dir"`
	IP     string `json:"ip"`  // on the boot network, for machines and, without sites, for other nodes
	URL    string `json:"url"` // the dashboard on the host
	Site   Site   `json:"site,omitempty"`
	WAN    string `json:"wan,omitempty"` // its address for other nodes in a lab with sites
}

func (n Node) clusterIP() string { return cmp.Or(n.WAN, n.IP) }

// ClusterAddress is where other nodes reach this one.
func (n Node) ClusterAddress() string {
	return net.JoinHostPort(n.clusterIP(), strconv.Itoa(clusterPort))
}

// Log is the node's log file, across restarts.
func (n Node) Log() string { return filepath.Join(n.Dir, "node.log") }

func (n Node) config() string { return filepath.Join(n.Dir, "lpmos.yaml") }

// DataDir is the node's data directory. The socket in it gives full access to the node.
func (n Node) DataDir() string { return filepath.Join(n.Dir, "data") }

// joinedFile marks a node that has joined: it knows its peers and needs no token.
func (n Node) joinedFile() string { return filepath.Join(n.Dir, "joined") }

func (n Node) hasJoined() bool {
	_, err := os.Stat(n.joinedFile())
	return err == nil
}

// nodes lays out the rack's nodes, as machines does its machines.
func nodes(o Options) []Node {
	list := make([]Node, o.Nodes)
	for i := range list {
		name := fmt.Sprintf("n%d", i+1)
		list[i] = Node{
			Name:   name,
			Region: o.Regions[i%len(o.Regions)],
			Dir:    filepath.Join(o.Dir, "node-"+name),
			IP:     fmt.Sprintf("10.77.0.%d", i+1),
		}
		if site := o.siteOf(i); site != 0 {
			list[i].Site = site
			list[i].IP = site.renumber("10.77.0.1")
			list[i].WAN = site.wanAddress()
		}
	}
	return list
}

// nodeConfig is a node of the rack as configuration. The rack leads nowhere, so
// its machines are given no router and no name server.
func nodeConfig(o Options, n Node) ([]byte, error) {
	iface := map[string]any{"name": cableEnd, "mode": "dhcp", "range": n.Site.renumber(NodeRange)}
	if o.Simulated {
		iface["range"] = n.Site.renumber(fleetRange)
	}
	if o.ExternalDHCP {
		iface = map[string]any{"name": cableEnd, "mode": "proxy"}
	}
	if o.IPv6 {
		iface = map[string]any{"name": IPv6Device, "mode": "ipv6", "ipv6": []string{ipv6Network}}
	}
	if o.PathMTU != ethernetMTU {
		iface["mtu"] = o.PathMTU
	}
	config := map[string]any{
		"region":         n.Region,
		"name":           n.Name,
		"data_dir":       n.DataDir(),
		"user":           "root", // the rack's directory may be closed to other users
		"listen":         "fd:3",
		"boot_port":      80,
		"interfaces":     []any{iface},
		"cluster_listen": n.ClusterAddress(),
		// An emulated timer on a busy host may be too late for the kernel's check.
		"kernel_args": "no_timer_check",
	}
	maps.Copy(config, o.NodeConfig)
	out, err := yaml.Marshal(config)
	if err != nil {
		return nil, fmt.Errorf("configuration of %s: %w", n.Name, err)
	}
	return out, nil
}
