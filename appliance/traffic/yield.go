package traffic

import "time"

// A node cannot see whether a boot file is slow because of chunks or because of the firmware that
// fetches it. So it tries: it slows the chunks down, and keeps them slow only if boot files take up
// the room. Packet priorities would not do: some queues ignore them, and others would silence the
// chunks for as long as a rack boots.
const (
	tick = 50 * time.Millisecond

	measureTicks = 2  // at full speed, before a trial
	trialTicks   = 4  // for boot files to speed up
	yieldTicks   = 40 // until the link is measured again
	restTicks    = 80 // after a trial that did not help

	chunkShare = 5        // chunks keep one part in so many of the link
	minPace    = 32 << 10 // bytes a second; no connection falls silent
)

// load is what a link carried during one tick.
type load struct {
	boot, chunks int  // bytes a second
	booting      bool // a boot file has bytes waiting
	senders      int  // connections with chunks
}

// yielder decides when chunks yield to boot files.
type yielder struct {
	rest         int // ticks until it may try again
	age          int // ticks since this round began
	boot, chunks int // their rates before chunks were slowed down
	useless      int // ticks in a row in which boot files left the room unused, over several short files too
}

// next takes the load of a tick, and returns the pace of each chunk for the next; 0 for full speed.
func (y *yielder) next(now load) int {
	if y.rest > 0 || !now.booting || now.senders == 0 || y.age == yieldTicks {
		*y = yielder{rest: max(0, y.rest-1), useless: y.useless}
		return 0
	}
	if y.age++; y.age <= measureTicks {
		y.boot += now.boot / measureTicks
		y.chunks += now.chunks / measureTicks
	}
	if y.age < measureTicks {
		return 0
	}
	share := (y.boot + y.chunks) / chunkShare
	room := y.chunks - share
	if y.boot == 0 || room <= 0 { // the boot files are stalled, or ahead already
		*y = yielder{useless: y.useless}
		return 0
	}
	switch {
	case y.age == measureTicks: // the trial begins
	case now.boot-y.boot >= room/3:
		y.useless = 0
	default:
		y.useless++
	}
	if y.useless == trialTicks {
		*y = yielder{rest: restTicks}
		return 0
	}
	return max(minPace, share/now.senders)
}
