package tunnel

import (
	"encoding/binary"
	"fmt"
	"io"
)

// frameKind values are permanent: the CLI and the agent may be of different releases.
type frameKind byte

const (
	frameOpen     frameKind = 1 // from the agent: a new stream
	frameData     frameKind = 2 // value bytes follow
	frameCredit   frameKind = 3 // value more bytes may be sent on the stream
	frameClose    frameKind = 4 // the sender neither reads nor writes the stream any more
	framePing     frameKind = 5 // value is the data sent since the last ping, in bytes
	framePong     frameKind = 6 // value is the sum of the pings that it answers
	frameReplaced frameKind = 7 // from the agent: another relay has connected
)

const (
	headerBytes = 9
	maxPayload  = 64 << 10
	// streamWindow is how much a stream may hold unread. One stream alone fills 100 Mbit/s at a round trip of 120 ms.
	streamWindow = 2 << 20
	maxStreams   = 128
)

// frame is a frame's header. Numbers are big-endian.
type frame struct {
	kind   frameKind
	stream uint32
	value  uint32
}

func (f frame) appendTo(b []byte) []byte {
	b = append(b, byte(f.kind))
	b = binary.BigEndian.AppendUint32(b, f.stream)
	return binary.BigEndian.AppendUint32(b, f.value)
}

func readFrame(r io.Reader) (frame, error) {
	var b [headerBytes]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return frame{}, err
	}
	f := frame{frameKind(b[0]), binary.BigEndian.Uint32(b[1:]), binary.BigEndian.Uint32(b[5:])}
	if f.kind < frameOpen || f.kind > frameReplaced {
		return f, fmt.Errorf("%w: unknown frame type %d", errProtocol, f.kind)
	}
	if f.kind == frameData && (f.value == 0 || f.value > maxPayload) {
		return f, fmt.Errorf("%w: invalid data frame size %d", errProtocol, f.value)
	}
	return f, nil
}
