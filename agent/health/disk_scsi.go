package health

import (
	"encoding/binary"
	"fmt"

	"github.com/lpmos/lpmos/agent/diskcmd"
	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

// Log pages.
const (
	pageList        = 0x00
	pageWriteErrors = 0x02
	pageReadErrors  = 0x03
	pageTemperature = 0x0d
	pageSolidState  = 0x11
	pageBackground  = 0x15
	pageExceptions  = 0x2f
)

// scsiHealth takes the disk's own verdict from the page "Informational Exceptions", and figures from
// the other pages that it has.
func scsiHealth(d diskcmd.SCSI) wire.DiskHealth {
	pages, err := logSense(d, pageList)
	if err != nil {
		return refusedDisk(err)
	}
	// Only listed pages are asked for: some firmware takes the others badly.
	var listed [256]bool
	for _, page := range pages {
		listed[page] = true
	}
	parameter := func(page byte, code uint16) []byte {
		if !listed[page] {
			return nil
		}
		body, _ := logSense(d, page) // a page that is refused has no parameters
		return logParameter(body, code)
	}

	var h wire.DiskHealth
	faults, doubt := scsiException(parameter(pageExceptions, 0))
	if p := parameter(pageTemperature, 0); len(p) >= 2 {
		h.Celsius = plausible(int(p[1]))
	}
	if p := parameter(pageBackground, 0); len(p) >= 4 {
		h.PowerOnHours = new(bigEndian(p[:4]) / 60)
	}
	if p := parameter(pageSolidState, 1); len(p) >= 4 {
		h.PercentUsed = new(int(p[3]))
		if *h.PercentUsed >= 100 {
			faults = append(faults, wornOut)
		}
	}
	const uncorrected = 6
	reads, writes := parameter(pageReadErrors, uncorrected), parameter(pageWriteErrors, uncorrected)
	if len(reads)+len(writes) > 0 {
		h.MediaErrors = new(bigEndian(reads) + bigEndian(writes))
		if *h.MediaErrors > 0 {
			faults = append(faults, "it has had "+plain.Count(*h.MediaErrors, "media error"))
		}
	}
	h.Grade, h.Reason = verdict(faults, doubt)
	return h
}

// scsiException reads the sense code that the disk would raise.
func scsiException(p []byte) (faults []string, doubt string) {
	const warning, prediction = 0x0b, 0x5d
	if len(p) < 2 {
		return nil, "it does not tell whether it expects to fail"
	}
	code := fmt.Sprintf("(sense %02x/%02x)", p[0], p[1])
	switch {
	case p[0] == 0:
		return nil, ""
	case p[0] == prediction:
		return []string{"it predicts its own failure " + code}, ""
	case p[0] == warning && p[1] == 1:
		return []string{"its temperature is outside its limits"}, ""
	case p[0] == warning:
		return []string{"it reports a warning " + code}, ""
	}
	return nil, "it reports a state that has no known meaning " + code
}

// logSense returns the start of a log page without its header. All that is read here lies there.
func logSense(d diskcmd.SCSI, page byte) ([]byte, error) {
	const opcode, cumulative = 0x4d, 0x40
	data := make([]byte, 252)
	n, err := d.Send(diskcmd.SCSICommand{CDB: []byte{opcode, 0, cumulative | page, 0, 0, 0, 0, 0, byte(len(data)), 0}, In: data})
	if err != nil {
		return nil, err
	}
	if n < 4 || data[0]&0x3f != page {
		return nil, fmt.Errorf("the answer is not log page 0x%02x", page)
	}
	return data[4:min(n, 4+int(binary.BigEndian.Uint16(data[2:])))], nil
}

// logParameter returns the value of one parameter of a log page, or nil.
func logParameter(body []byte, code uint16) []byte {
	for len(body) >= 4 {
		end := 4 + int(body[3])
		if end > len(body) {
			break
		}
		if binary.BigEndian.Uint16(body) == code {
			return body[4:end]
		}
		body = body[end:]
	}
	return nil
}

// bigEndian reads a counter of any length.
func bigEndian(counter []byte) uint64 {
	var n uint64
	for _, b := range counter {
		n = n<<8 | uint64(b)
	}
	return n
}
