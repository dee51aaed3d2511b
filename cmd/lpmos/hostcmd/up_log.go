//go:build linux

package hostcmd

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

// logger returns the node's logger and its level, which a reload may change. Each of copies gets every line too.
func logger(w io.Writer, cfg config.Config, copies ...io.Writer) (*slog.Logger, *slog.LevelVar) {
	level := new(slog.LevelVar)
	level.Set(cfg.Level())
	opts := &slog.HandlerOptions{Level: level, ReplaceAttr: fitToLog}
	if isJournal(w) {
		w = &journalWriter{to: w}
	}
	all := io.MultiWriter(append(copies, w)...)
	var h slog.Handler = slog.NewTextHandler(all, opts)
	if cfg.LogFormat == "json" {
		h = slog.NewJSONHandler(all, opts)
	}
	if journal, ok := w.(*journalWriter); ok {
		h = journalHandler{h, journal}
	}
	return slog.New(newRateLimited(h)), level
}

// recordsOnly reports whether programs collect the log, which is then no place for prose.
func recordsOnly(w io.Writer, cfg config.Config) bool { return cfg.LogFormat == "json" || isJournal(w) }

// logFailure makes the error that ends a node the last record of such a log, and keeps its exit code.
func logFailure(w io.Writer, cfg config.Config, err error) error {
	if err == nil || !recordsOnly(w, cfg) {
		return err
	}
	f := cli.FailureOf(err)
	attrs := []any{"err", f.Error}
	if f.Hint != "" {
		attrs = append(attrs, "hint", f.Hint)
	}
	log, _ := logger(w, cfg)
	log.Error("this node cannot run", attrs...)
	return &cli.ExitStatus{Code: f.ExitCode}
}

// Much of the log comes from untrusted machines, and is read on terminals and by programs that expect
// one event per line.

// Maximum lengths of logged values, in bytes. Our own messages and stack traces get more room.
const (
	loggedValue = 256
	loggedError = 1000
	loggedStack = 8 << 10
)

// fitToLog keeps a value short, on one line, and free of control and bidirectional characters.
func fitToLog(_ []string, a slog.Attr) slog.Attr {
	most := loggedValue
	switch a.Key {
	case slog.TimeKey, slog.LevelKey:
		return a
	case slog.MessageKey, "err", "error", "reason", "hint":
		most = loggedError
	case "stack":
		most = loggedStack
	}
	switch v := a.Value.Resolve(); v.Kind() {
	case slog.KindString:
		a.Value = slog.StringValue(shown(v.String(), most))
	case slog.KindAny:
		a.Value = slog.StringValue(shown(fmt.Sprint(v.Any()), most))
	}
	a.Key = shown(a.Key, loggedValue)
	return a
}

func shown(s string, most int) string {
	if len(s) > most {
		s = s[:most] + "…"
	}
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\n' || r == '\t':
			return ' '
		case r == utf8.RuneError || !unicode.IsPrint(r):
			return '?'
		}
		return r
	}, s)
}

const (
	logWindow   = 10 * time.Second
	logBurst    = 100  // lines with the same message per window
	logMessages = 1024 // distinct messages tracked; they are our own, so there are few
)

// rateLimited drops lines once a message repeats too often, so that an unknown client cannot fill the
// disk. It reports how many were dropped.
type rateLimited struct {
	slog.Handler
	counts *messageCounts
}

type messageCounts struct {
	mu sync.Mutex
	by map[string]*messageCount
}

type messageCount struct {
	begun time.Time
	n     int
}

func newRateLimited(h slog.Handler) rateLimited {
	return rateLimited{h, &messageCounts{by: map[string]*messageCount{}}}
}

// Handle passes a line on, or counts it.
func (c rateLimited) Handle(ctx context.Context, r slog.Record) error {
	left, pass := c.counts.count(r.Message, r.Time)
	if !pass {
		return nil
	}
	if left > 0 {
		r = r.Clone()
		r.AddAttrs(slog.Int("left_out_before", left))
	}
	return c.Handler.Handle(ctx, r)
}

// WithAttrs and WithGroup share the parent's counts.
func (c rateLimited) WithAttrs(attrs []slog.Attr) slog.Handler {
	return rateLimited{c.Handler.WithAttrs(attrs), c.counts}
}

func (c rateLimited) WithGroup(name string) slog.Handler {
	return rateLimited{c.Handler.WithGroup(name), c.counts}
}

// count reports whether a line passes, and how many like it were dropped before.
func (s *messageCounts) count(message string, at time.Time) (left int, pass bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := s.by[message]
	if k == nil {
		if len(s.by) >= logMessages {
			clear(s.by)
		}
		k = &messageCount{begun: at}
		s.by[message] = k
	}
	if since := at.Sub(k.begun); since >= logWindow || since < 0 {
		left = max(0, k.n-logBurst)
		k.begun, k.n = at, 0
	}
	k.n++
	return left, k.n <= logBurst
}
