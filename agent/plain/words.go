// Package plain provides small shared helpers that format sizes and counts, validate names, and sleep. The replicated
// state machine uses most of them, so what a function accepts or returns must not change.
package plain

import (
	"fmt"
	"strings"
	"time"
)

// Bytes is a size as people read disk sizes: powers of 1000.
func Bytes(n uint64) string {
	units := []string{"B", "kB", "MB", "GB", "TB", "PB"}
	f, u := float64(n), 0
	for f >= 1000 && u < len(units)-1 {
		f, u = f/1000, u+1
	}
	if f >= 100 || u == 0 {
		return fmt.Sprintf("%.0f %s", f, units[u])
	}
	return fmt.Sprintf("%.3g %s", f, units[u])
}

// Count is such as "1 disk" or "3 disks".
func Count[N int | uint64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Minutes is such as "1 minute" or "5 minutes".
func Minutes(d time.Duration) string {
	if d == time.Minute {
		return "1 minute"
	}
	return fmt.Sprintf("%d minutes", int(d.Minutes()))
}

// Roughly words an estimate, no more exactly than it can be known.
func Roughly(d time.Duration) string {
	switch {
	case d < time.Minute:
		return "under a minute"
	case d < 2*time.Hour:
		return "about " + Minutes(d.Round(time.Minute))
	case d < 72*time.Hour:
		return fmt.Sprintf("about %d hours", d.Round(time.Hour)/time.Hour)
	}
	return fmt.Sprintf("about %d days", d.Round(24*time.Hour)/(24*time.Hour))
}

// Disks is such as "disk A", or "disks A, B and C".
func Disks(names []string) string {
	last := len(names) - 1
	if last <= 0 {
		return "disk " + strings.Join(names, "")
	}
	return "disks " + strings.Join(names[:last], ", ") + " and " + names[last]
}

// Clip returns the first bytes of a text, without half a character, and marks it if there were more.
func Clip(s string, most int) string {
	if len(s) <= most {
		return s
	}
	return strings.ToValidUTF8(s[:most], "") + "…"
}
