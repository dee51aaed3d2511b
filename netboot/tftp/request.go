package tftp

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Opcodes (RFC 1350 section 5, RFC 2347).
const (
	opRead  = 1
	opWrite = 2
	opData  = 3
	opAck   = 4
	opError = 5
	opOACK  = 6
)

// Why a request starts no transfer.
var (
	ErrNotFound  = fault{code: 1, text: "file not found", counter: "tftp.refused.no such file"}
	ErrNotReady  = fault{silent: true} // the client will ask again
	errReadOnly  = fault{code: 2, text: "this server is read-only", counter: "tftp.refused.write"}
	errMode      = fault{code: 4, text: "only octet mode is supported", counter: "tftp.refused.not spoken"}
	errOptions   = fault{code: 8, text: "option without a value", counter: "tftp.refused.not spoken"}
	errTooMany   = fault{code: 0, text: "too many transfers", counter: "tftp.refused.too many"}
	errMalformed = fault{silent: true, counter: "tftp.refused.malformed"}
	errDuplicate = fault{silent: true, counter: "tftp.joined"}
	errBusy      = fault{silent: true, counter: "tftp.put off"} // an error packet would end the client's boot
)

// fault is why a request is refused.
type fault struct {
	code    uint16
	text    string
	silent  bool // no error packet is sent
	counter string
}

func (f fault) Error() string { return f.text }

// packet is the fault as it goes over the wire.
func (f fault) packet() []byte {
	b := binary.BigEndian.AppendUint16(nil, opError)
	b = binary.BigEndian.AppendUint16(b, f.code)
	return append(append(b, f.text...), 0)
}

const (
	// maxRequest is the longest request: what fits a frame. RFC 2347 has 512.
	maxRequest = 1500
	// headerBytes are those of IP, UDP and TFTP in front of a block.
	headerBytes = 20 + 8 + 4
	// MaxBlock fits an Ethernet frame, because firmware has no jumbo frames even if this node does.
	// DefaultBlock applies without the blksize option.
	MaxBlock     = 1500 - headerBytes
	DefaultBlock = 512
	// maxWindow is the largest window granted: more would not fit a client's socket.
	maxWindow = 64
)

// request is a parsed read request: the options asked for or, after limit, those granted.
type request struct {
	name   string
	block  int           // bytes (RFC 2348); 0 if the client asks for none
	window int           // blocks (RFC 7440); 0 if the client asks for none
	wait   time.Duration // before a packet is sent again (RFC 2349); 0 if the client asks for none
	size   bool          // the client wants to know how long the file is (RFC 2349)
}

// parseRequest parses a request. Other packets get no reply, so that two servers never trade errors.
func parseRequest(b []byte) (request, error) {
	req := request{}
	if len(b) < 4 {
		return req, errMalformed
	}
	switch binary.BigEndian.Uint16(b) {
	case opRead:
	case opWrite:
		return req, errReadOnly
	default:
		return req, errMalformed
	}
	if b[len(b)-1] != 0 {
		return req, errMalformed
	}
	fields := bytes.Split(b[2:len(b)-1], []byte{0})
	if len(fields) < 2 {
		return req, errMalformed
	}
	req.name = string(fields[0])
	if !strings.EqualFold(string(fields[1]), "octet") {
		return req, errMode
	}
	options := fields[2:]
	if len(options)%2 != 0 {
		return req, errOptions
	}
	// The first of duplicate options counts (RFC 2347). Values out of range are ignored.
	for ; len(options) > 0; options = options[2:] {
		value := options[1]
		switch strings.ToLower(string(options[0])) {
		case "blksize":
			if n, ok := parseNumber(value, 8, 65464); ok && req.block == 0 {
				req.block = n
			}
		case "windowsize":
			if n, ok := parseNumber(value, 1, 65535); ok && req.window == 0 {
				req.window = n
			}
		case "timeout":
			if n, ok := parseNumber(value, 1, 255); ok && req.wait == 0 {
				req.wait = time.Duration(n) * time.Second
			}
		case "tsize":
			req.size = true
		}
	}
	return req, nil
}

// parseNumber reads a number as RFC 2347 writes them: digits.
func parseNumber(b []byte, least, most int) (int, bool) {
	n, err := strconv.ParseUint(string(b), 10, 16)
	return int(n), err == nil && int(n) >= least && int(n) <= most
}

// limit caps the options at what this server grants.
func (r request) limit(largest int) request {
	r.block = min(r.block, largest)
	r.window = min(r.window, maxWindow)
	return r
}

// answer builds the OACK for a file of this size (RFC 2347). It is nil if no option was granted.
func (r request) answer(size int64) []byte {
	b := []byte{0, opOACK}
	if r.block > 0 {
		b = fmt.Appendf(b, "blksize\x00%d\x00", r.block)
	}
	if r.size {
		b = fmt.Appendf(b, "tsize\x00%d\x00", size)
	}
	if r.wait > 0 {
		b = fmt.Appendf(b, "timeout\x00%d\x00", r.wait/time.Second)
	}
	if r.window > 0 {
		b = fmt.Appendf(b, "windowsize\x00%d\x00", r.window)
	}
	if len(b) == 2 {
		return nil
	}
	return b
}
