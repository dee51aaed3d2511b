package main

import (
	"net"
	"runtime/debug"
	"syscall"
)

// listen opens the port that neighbours fetch from. It is fixed so that a firewall can allow it.
func listen() (net.Listener, error) { return net.Listen("tcp", ":4780") }

// budgetMemory returns a quarter of the free memory, for chunks. It also keeps garbage from filling the
// rest: there is no swap.
func budgetMemory() int {
	var info syscall.Sysinfo_t
	if syscall.Sysinfo(&info) != nil {
		return 0
	}
	free := int64(info.Freeram) * int64(info.Unit)
	debug.SetMemoryLimit(free * 2 / 3)
	return int(free / 4)
}
