// Package systemd holds a node's unit file and sends its status notifications.
package systemd

import (
	"context"
	_ "embed"
	"fmt"
	"net"
	"os"
	"strconv"
	"time"
)

// Unit is a node's service file, sandboxed as far as possible.
//
//go:embed lpmos.service
var Unit string

// Notifier reports this process's status to the service manager (sd_notify(3)), if there is one.
type Notifier struct {
	socket string        // empty: no service manager
	every  time.Duration // zero: no watchdog
}

// NewNotifier reads the socket and the watchdog interval from the environment.
func NewNotifier(getenv func(string) string) (Notifier, error) {
	t := Notifier{socket: getenv("NOTIFY_SOCKET")}
	limit, pid := getenv("WATCHDOG_USEC"), getenv("WATCHDOG_PID")
	if limit == "" || pid != "" && pid != strconv.Itoa(os.Getpid()) {
		return t, nil
	}
	n, err := strconv.ParseInt(limit, 10, 64)
	if err != nil || n <= 0 {
		return t, fmt.Errorf("WATCHDOG_USEC: %q is not a number of microseconds", limit)
	}
	t.every = time.Duration(n) * time.Microsecond / 2 // as sd_watchdog_enabled(3) advises
	return t, nil
}

// Run reports when the node is ready, feeds the watchdog, and reports when it stops. It calls alive
// before each watchdog message, so a hang there triggers the watchdog.
func (t Notifier) Run(ctx context.Context, ready <-chan struct{}, alive func()) error {
	if t.socket == "" {
		return nil
	}
	select {
	case <-ready:
		if err := t.tell("READY=1"); err != nil {
			return err
		}
	case <-ctx.Done():
		return t.tell("STOPPING=1")
	}
	var beat <-chan time.Time
	if t.every > 0 {
		ticker := time.NewTicker(t.every)
		defer ticker.Stop()
		beat = ticker.C
	}
	for {
		select {
		case <-beat:
			alive()
			if err := t.tell("WATCHDOG=1"); err != nil {
				return err
			}
		case <-ctx.Done():
			return t.tell("STOPPING=1")
		}
	}
}

func (t Notifier) tell(what string) error {
	c, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: t.socket, Net: "unixgram"})
	if err != nil {
		return fmt.Errorf("cannot send %s to systemd: %w", what, err)
	}
	defer c.Close()
	if _, err := c.Write([]byte(what)); err != nil {
		return fmt.Errorf("cannot send %s to systemd: %w", what, err)
	}
	return nil
}
