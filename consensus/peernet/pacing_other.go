//go:build !linux

package peernet

import (
	"net"
	"time"
)

func pace(c net.Conn, _ time.Duration) net.Conn { return c }
