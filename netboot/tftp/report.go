package tftp

import (
	"fmt"
	"net/netip"
	"time"
)

// End is how a transfer over TFTP ended.
type End string

// The ends.
const (
	Running  End = ""        // it has just started
	Sent     End = "sent"    // the client has the whole file
	Probe    End = "probe"   // it only wanted the size, as EDK2 does first; not a failure
	Silent   End = "silent"  // it stopped responding, or never did
	HungUp   End = "hung up" // it sent an error
	Refused  End = "refused" // its port was closed: it had given up, or never asked
	Replaced End = "another" // it sent a new request before finishing
	Stopped  End = "stopped" // this node stopped it: it took too long, or the node went down
	Failed   End = "failed"  // this node could not read or send
	Panicked End = "panic"   // a bug in this program
)

// Report describes a transfer and how far it got.
type Report struct {
	Client   netip.AddrPort
	File     string // as requested: untrusted, like Message
	Size     int64
	Bytes    int64 // that the client has acknowledged
	Blocks   int64 // the same in blocks
	Block    int   // the length of a block in bytes
	Window   int   // blocks sent at once
	Answered bool  // the client acknowledged something, if only the options
	Tries    int   // how often the block it stopped at was sent
	End      End
	Err      error  // why it ended early
	Code     uint16 // of the error it hung up with
	Message  string // and its text

	Paused time.Duration // since the last progress; 0 unless the transfer may pause
}

// Oversized reports that the OACK arrived but no full block did: the path drops large frames.
func (x Report) Oversized() bool {
	if !x.Answered || x.Blocks > 0 || x.Block <= DefaultBlock || x.Size < int64(x.Block) {
		return false
	}
	switch x.End {
	case Silent, Replaced:
		return true
	case HungUp, Refused: // otherwise it may just be impatient
		return x.Tries >= firstTries
	}
	return false
}

// String is the transfer in a sentence without its subject.
func (x Report) String() string {
	switch {
	case x.End == Running:
		return fmt.Sprintf("requested %s over TFTP (block size %d)", x.File, x.Block)
	case x.End == Sent:
		return fmt.Sprintf("downloaded %s over TFTP (%d bytes)", x.File, x.Bytes)
	case x.Oversized():
		return fmt.Sprintf("stopped downloading %s over TFTP at block 1: %d-byte blocks are not reaching the client", x.File, x.Block)
	}
	because := map[End]string{
		Probe:    "the client requested only the file size",
		Silent:   "the client stopped responding",
		HungUp:   fmt.Sprintf("the client aborted with error %d, %q", x.Code, x.Message),
		Refused:  "the client closed its port",
		Replaced: "the client sent a new request",
		Stopped:  "this node stopped the transfer",
	}[x.End]
	if !x.Answered && x.End == Silent {
		because = "the client never responded"
	}
	if because == "" {
		because = "an error occurred on this node"
	}
	return fmt.Sprintf("stopped downloading %s over TFTP after %d of %d bytes: %s", x.File, x.Bytes, x.Size, because)
}

// Counter names the counter for transfers that end this way.
func (e End) Counter() string {
	if e == Sent || e == Probe || e == Panicked {
		return "tftp." + string(e)
	}
	return "tftp.failed"
}

func (x *transfer) report(how End, err error) Report {
	blocks := max(x.first-1, 0)
	switch {
	case how == HungUp && blocks == 0 && x.req.size:
		how = Probe
	case how == Refused && x.answered && x.next > x.last:
		// Its last acknowledgement was lost and it has moved on.
		how, err, blocks = Sent, nil, x.last
	}
	var paused time.Duration
	if x.mayPause && x.answered {
		paused = time.Since(x.progress)
	}
	return Report{
		Client: x.client, File: x.req.name, Size: x.file.Size(), Bytes: min(blocks*int64(x.block), x.file.Size()),
		Blocks: blocks, Block: x.block, Window: int(x.window), Answered: x.answered, Tries: x.tries,
		End: how, Err: err, Code: x.code, Message: x.message, Paused: paused,
	}
}
