package main

import (
	"net"
	"runtime"
	"runtime/debug"
	"syscall"

	"github.com/lpmos/lpmos/agent/install"
)

// listen opens the port that neighbours fetch from. It is fixed so that a firewall can allow it.
func listen() (net.Listener, error) { return net.Listen("tcp", ":4780") }

// budget returns a quarter of the free memory, for chunks. It also keeps garbage from filling the
// rest, since there is no swap, and allows the threads that go with that much memory.
func budget() (cacheBytes int) {
	var info syscall.Sysinfo_t
	if syscall.Sysinfo(&info) != nil {
		return 0
	}
	free := int64(info.Freeram) * int64(info.Unit)
	debug.SetMemoryLimit(free * 2 / 3)
	runtime.GOMAXPROCS(install.Threads())
	return int(free / 4)
}
