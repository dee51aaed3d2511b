//go:build !linux

package tunnel

import (
	"io"
	"net"
)

// batchReads matters only to the agent, which runs on Linux.
func batchReads(conn net.Conn) io.Reader { return conn }
