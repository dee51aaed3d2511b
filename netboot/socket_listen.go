package netboot

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"runtime/debug"

	"golang.org/x/net/bpf"

	"github.com/lpmos/lpmos/netboot/internal/socket"
)

// openFiltered opens a packet socket that receives what passes the filter.
func openFiltered(l link, proto uint16, filter []bpf.Instruction) (*socket.Raw, error) {
	s, err := socket.OpenRaw(l.index, proto, true)
	if err != nil {
		return nil, fmt.Errorf("interface %s: %w", l.Name, err)
	}
	if err := s.Only(filter); err != nil {
		return nil, errors.Join(fmt.Errorf("interface %s: %w", l.Name, err), s.Close())
	}
	return s, nil
}

// recovering wraps a packet handler so that a panic only loses that packet.
func recovering(what string, stats *counters, log *slog.Logger, hear func(packet []byte, from net.HardwareAddr)) func([]byte, net.HardwareAddr) {
	return func(packet []byte, from net.HardwareAddr) {
		defer func() {
			if p := recover(); p != nil {
				stats.add("raw.panic")
				log.Error("dropped a packet that caused a panic", "heard", what, "panic", p, "stack", string(debug.Stack()))
			}
		}()
		hear(packet, from)
	}
}

// listenRaw passes every packet to hear until ctx ends, and then closes the socket.
func listenRaw(ctx context.Context, s *socket.Raw, what string, stats *counters, log *slog.Logger, hear func(packet []byte, from net.HardwareAddr)) error {
	return s.Listen(ctx, what, recovering(what, stats, log, hear))
}
