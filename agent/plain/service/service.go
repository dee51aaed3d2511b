// Package service is how each part of a node reports whether it works. The node collects the reports
// (appliance/node_health.go), and lpmos status, lpmos doctor, the dashboard and the metrics all read that one list.
package service

// The services. Their names are metric labels, so they are permanent.
const (
	Network      = "network"      // DHCP, TFTP and HTTP on the interface that Subject names
	Listener     = "listener"     // the listen address of the configuration key that Subject names
	ARP          = "arp"          // only the interface that Subject names answers ARP for its address
	DHCP         = "dhcp"         // the requests that arrive on the interface that Subject names are answered
	Relay        = "relay"        // the relayed network that Subject names
	Netboot      = "netboot"      // other problems on the boot networks, such as a rogue DHCP server
	Leases       = "leases"       // the lease file
	Disk         = "disk"         // space in the data directory
	Memory       = "memory"       // room below the memory limit
	Log          = "log"          // the stored Raft log and its snapshots
	Images       = "images"       // the image store
	Certificates = "certificates" // the cluster's CA, or the certificate that Subject names
)

// The states of a service.
const (
	OK      = "ok"
	Warning = "warning" // it works, but only in part or not for long
	Down    = "down"
)

// Report is the observed state of one service. Problem and Fix start in lowercase and have no final period.
// Both are empty if the state is OK.
type Report struct {
	Service string
	Subject string // the interface, network or file; empty if the node has only one
	State   string
	Problem string // names the subject and the cause, so that it can be read alone
	Fix     string // a command or step that works
	// Cause tells apart the alarms that a service can have for one subject at the same time. It stays the same while
	// the alarm lasts, even if Problem changes.
	Cause string
}

// NetbootAlarm reports a problem on a boot network.
func NetbootAlarm(cause, problem string) Report {
	return Report{Service: Netboot, State: Warning, Cause: cause, Problem: problem}
}

// IsNetwork reports whether a problem with the named service is a network alarm.
func IsNetwork(name string) bool {
	switch name {
	case Network, Listener, ARP, DHCP, Relay, Netboot:
		return true
	}
	return false
}
