package bmc

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/bougou/go-ipmi/pkg/client"
	"github.com/bougou/go-ipmi/pkg/types"

	"github.com/lpmos/lpmos/agent/plain"
)

const (
	// fruPiece is how many bytes are asked for at once. Some BMCs drop a larger request without a word.
	fruPiece    = 16
	minFRUPiece = 2
	codeFRUBusy = 0x81
)

var errOddFRU = errors.New("the BMC returned invalid FRU data")

// ipmiIdentity is what a BMC says about which machine it controls.
type ipmiIdentity struct {
	uuid string
	fru
}

// contradicts reports whether two answers cannot have come from one BMC.
func (a ipmiIdentity) contradicts(b ipmiIdentity) bool {
	otherUUID := a.uuid != "" && b.uuid != "" && a.uuid != b.uuid
	otherSerials := len(a.serials) > 0 && len(b.serials) > 0 && !slices.Equal(a.serials, b.serials)
	return otherUUID || otherSerials
}

// complete adds what an earlier answer lacked.
func (a *ipmiIdentity) complete(b ipmiIdentity) {
	a.uuid, a.model = cmp.Or(a.uuid, b.uuid), cmp.Or(a.model, b.model)
	if len(a.serials) == 0 {
		a.serials = b.serials
	}
}

// readIdentity asks once per session. Both the UUID and the FRU are optional.
func (d *ipmiDriver) readIdentity(ctx context.Context, wait time.Duration) (ipmiIdentity, error) {
	if d.slow {
		wait = d.patience.answer
	}
	var identity ipmiIdentity
	began := time.Now()
	guid, err := d.session.ask(ctx, wait, 0, types.CommandGetSystemGUID)
	err = explainIPMI(ctx, "report the UUID", err)
	if err != nil && KindOf(err) != KindRefused {
		return identity, err
	}
	d.slow = d.slow || time.Since(began) > d.patience.contact
	if len(guid) >= 16 {
		identity.uuid = formatUUID(swapFields(guid[:16])) // most BMCs use SMBIOS's byte order
	}

	soon, cancel := context.WithTimeout(ctx, 2*d.patience.contact)
	defer cancel()
	device := &fruDevice{session: d.session, patience: d.patience, piece: fruPiece, pieces: map[int][]byte{}}
	if device.open(soon) == nil {
		identity.fru, _ = parseFRU(func(offset, count int) ([]byte, error) { return device.read(soon, offset, count) })
	}
	return identity, ctx.Err()
}

// ask runs a command that only reads, and repeats it while there is no answer. It keeps the session either way.
func (s *ipmiSession) ask(ctx context.Context, wait time.Duration, repeats int, command types.Command, data ...byte) ([]byte, error) {
	var response client.CommandRawResponse
	err := s.WithTimeout(wait).WithRetry(repeats).Exchange(ctx, rawRequest(command, data), &response)
	return response.Response, err
}

// fruDevice reads FRU 0, by the commands in chapter 34 of the IPMI 2.0 specification.
type fruDevice struct {
	session  *ipmiSession
	patience patience
	size     int
	unit     int            // of offsets and counts: some devices are read in words
	piece    int            // shrinks until the BMC takes it
	pieces   map[int][]byte // by offset
}

func (f *fruDevice) open(ctx context.Context) error {
	info, err := f.ask(ctx, types.CommandGetFRUInventoryAreaInfo, 0)
	if err != nil {
		return err
	}
	if len(info) < 3 {
		return errOddFRU
	}
	f.size, f.unit = int(binary.LittleEndian.Uint16(info)), 1+int(info[2]&1)
	return nil
}

// read is a fruReader. It keeps what it has fetched, since fields are smaller than pieces.
func (f *fruDevice) read(ctx context.Context, offset, count int) ([]byte, error) {
	var data []byte
	for at := offset; at < min(offset+count, f.size); at++ {
		start := at - at%fruPiece
		if f.pieces[start] == nil {
			piece, err := f.fetch(ctx, start, min(start+fruPiece, f.size))
			if err != nil {
				return nil, err
			}
			f.pieces[start] = piece
		}
		data = append(data, f.pieces[start][at-start])
	}
	return data, nil
}

// fetch returns at least the bytes from start to end. A BMC may give fewer than it is asked for.
func (f *fruDevice) fetch(ctx context.Context, start, end int) ([]byte, error) {
	var data []byte
	for start+len(data) < end {
		at := start + len(data)
		offset, count := at/f.unit, (min(f.piece, end-at)+f.unit-1)/f.unit
		answer, err := f.ask(ctx, types.CommandReadFRUData, 0, byte(offset), byte(offset>>8), byte(count))
		if isTooMuch(err) && f.piece > minFRUPiece {
			f.piece /= 2
			continue
		}
		if err != nil {
			return nil, err
		}
		if len(answer) < 2 || answer[0] == 0 || len(answer)-1 < int(answer[0])*f.unit {
			return nil, errOddFRU
		}
		data = append(data, answer[1:1+int(answer[0])*f.unit]...)
	}
	return data, nil
}

func isTooMuch(err error) bool {
	code, _ := completionCode(err)
	return code == types.CodeRequestDataLengthInvalid || code == types.CodeRequestDataLengthLimitExceeded || code == types.CodeCannotReturnRequestedDataBytes
}

// ask sends a FRU command with a short timeout, so that a hung FRU device does not delay power control.
func (f *fruDevice) ask(ctx context.Context, command types.Command, data ...byte) ([]byte, error) {
	const tries = 3
	for try := 1; ; try++ {
		answer, err := f.session.ask(ctx, f.patience.contact/4, 1, command, data...)
		code, _ := completionCode(err)
		busy := code == codeFRUBusy || isBusy(err)
		if !busy || try == tries {
			return answer, err
		}
		if err := plain.Sleep(ctx, f.patience.pause/8); err != nil {
			return nil, err
		}
	}
}
