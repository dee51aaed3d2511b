package connlimit

import (
	"bytes"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"
)

// Machines booting together leave idle connections open. These are closed to make room, oldest first.
func TestIdleConnectionsMakeRoom(t *testing.T) {
	t.Parallel()
	s := New(slog.New(slog.DiscardHandler))
	in := come(s.ForMachines, machineConns)
	if len(in) != machineConns {
		t.Fatalf("%d machines came in, want %d", len(in), machineConns)
	}
	for _, c := range in[:3] {
		s.Watch(c, http.StateActive)
		s.Watch(c, http.StateIdle)
	}
	s.Watch(in[0], http.StateActive) // it has asked again
	if more := come(s.ForMachines, 5); len(more) != 2 {
		t.Errorf("2 connections are idle, and %d machines more came in", len(more))
	}
	if got := s.Counters(); got["http.idle.closed"] != 2 || got["http.refused.full"] != 3 {
		t.Errorf("it counted %v", got)
	}
}

// Turning machines away is logged once, and reported for as long as it lasts.
func TestRefusedMachinesRaiseAnAlarm(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	s := New(slog.New(slog.NewTextHandler(&log, nil)))
	if short := s.Alarm(time.Now()); short != "" {
		t.Errorf("a new node is at its limit: %s", short)
	}
	come(s.ForMachines, machineConns+7)
	if short := s.Alarm(time.Now()); !strings.HasPrefix(short, "7 connections from machines were refused since ") {
		t.Errorf("with 7 turned away it says %q", short)
	}
	if n := strings.Count(log.String(), "connection limit reached"); n != 1 {
		t.Errorf("it was logged %d times:\n%s", n, &log)
	}
	if short := s.Alarm(time.Now().Add(2 * shortTime)); short != "" {
		t.Errorf("two minutes later it still says %q", short)
	}
}
