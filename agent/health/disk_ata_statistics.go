package health

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/diskcmd"
)

// ATA logs.
const (
	logDirectory  = 0x00
	logStatistics = 0x04
)

// The pages of the log Device Statistics (ACS-3, A.5).
const (
	statisticsList        = 0
	statisticsGeneral     = 1
	statisticsRotating    = 3
	statisticsErrors      = 4
	statisticsTemperature = 5
	statisticsSolidState  = 7
)

// statistics are the figures whose meaning the standard defines. One that the disk does not give is nil.
type statistics struct {
	hours, reallocated, pending, uncorrectable *uint64
	celsius, percentUsed                       *int
}

// logReader is one of the two commands that read a page of a log.
type logReader func(d diskcmd.SCSI, log, page byte) ([]byte, error)

// readStatistics returns nothing for a disk without the log. With an error, it returns what it could read.
func readStatistics(d diskcmd.SCSI, id *diskcmd.ATAIdentity) (statistics, error) {
	// These lock up when they are asked for the directory, as smartmontools and Linux have found.
	model := id.Model()
	switch {
	case strings.HasPrefix(model, "INTEL SSDSA") && strings.Contains(model, "G3"): // the 320 and 710, which have the log
		return readStatisticsPages(d, diskcmd.ReadLogExt)
	case model == "SATADOM-ML 3ME":
		return statistics{}, nil
	}

	var s statistics
	var failure error
	hasGeneralLogs := id.Bit(84, 5)
	if hasGeneralLogs {
		var listed bool
		listed, failure = listsStatistics(d, diskcmd.ReadLogExt)
		if listed {
			s, failure = readStatisticsPages(d, diskcmd.ReadLogExt)
		}
		if listed && failure == nil {
			return s, nil
		}
	}

	// Some disks have it only among their SMART logs, and some controllers pass on no 48-bit command.
	hasSMARTLogs := id.Bit(85, 0) && (id.Bit(84, 0) || id.Bit(84, 1))
	if !hasSMARTLogs {
		return s, failure
	}
	listed, err := listsStatistics(d, diskcmd.ReadSMARTLog)
	if err != nil || !listed { // this directory is optional
		return s, failure
	}
	return readStatisticsPages(d, diskcmd.ReadSMARTLog)
}

func listsStatistics(d diskcmd.SCSI, read logReader) (bool, error) {
	directory, err := read(d, logDirectory, 0)
	if err != nil {
		return false, err
	}
	pages := binary.LittleEndian.Uint16(directory[2*logStatistics:])
	return pages > 0, nil
}

func readStatisticsPages(d diskcmd.SCSI, read logReader) (statistics, error) {
	list, err := read(d, logStatistics, statisticsList)
	if err != nil {
		return statistics{}, err
	}
	listed := list[9 : 9+int(list[8])]
	if list[2] != statisticsList || len(listed) == 0 {
		return statistics{}, errors.New("invalid page list")
	}

	var s statistics
	var failure error
	for _, number := range []byte{statisticsGeneral, statisticsRotating, statisticsErrors, statisticsTemperature, statisticsSolidState} {
		if !slices.Contains(listed, number) {
			continue
		}
		page, err := read(d, logStatistics, number)
		switch {
		case err != nil:
			failure = err
		case page[2] == number:
			s.take(number, page)
		case !isAll(page, 0): // some disks list pages that they leave empty
			failure = fmt.Errorf("unexpected response for page %d", number)
		}
	}
	return s, failure
}

func (s *statistics) take(number byte, page []byte) {
	switch number {
	case statisticsGeneral:
		s.hours = measurement(page, 0x10)
	case statisticsRotating:
		s.reallocated, s.pending = measurement(page, 0x20), measurement(page, 0x38)
	case statisticsErrors:
		s.uncorrectable = measurement(page, 0x08)
	case statisticsTemperature:
		if celsius := measurement(page, 0x08); celsius != nil {
			s.celsius = plausible(int(int8(*celsius)))
		}
	case statisticsSolidState: // a percentage, which SSDs rightly flag as normalized
		if used := statistic(page, 0x08); used != nil {
			s.percentUsed = new(int(byte(*used)))
		}
	}
}

// measurement is a statistic in its own unit. A normalized entry is a score instead: on WD's disks, 200 is the best.
func measurement(page []byte, offset int) *uint64 {
	const normalized = 0x20
	if page[offset+7]&normalized != 0 {
		return nil
	}
	return statistic(page, offset)
}

// statistic returns the first four bytes of an entry, or nil unless its flags say that it is supported and
// valid. All ones are no count either.
func statistic(page []byte, offset int) *uint64 {
	const supportedAndValid = 0xc0
	value := binary.LittleEndian.Uint32(page[offset:])
	if page[offset+7]&supportedAndValid != supportedAndValid || value == math.MaxUint32 {
		return nil
	}
	return new(uint64(value))
}
