package health

import "github.com/lpmos/lpmos/agent/diskcmd"

// This file reads the results of self-tests that somebody else has started. The logs are optional, some controllers
// block them and older recordings lack them, so a log that cannot be read leaves the grade as it is.

const selfTestFailed = "its last self-test failed"

// lastSelfTestFailed takes result codes, newest first. In every protocol 0 is a pass and one range of codes is a
// failure. The other codes are aborted tests, running tests and unused entries, which must not hide a failure.
func lastSelfTestFailed(results []byte, firstFailure, lastFailure byte) bool {
	for _, result := range results {
		if result == 0 {
			return false
		}
		if result >= firstFailure && result <= lastFailure {
			return true
		}
	}
	return false
}

// ataSelfTestFailed takes the status from the SMART data. That is also 0 if the disk remembers no test, so the log is
// read as well.
func ataSelfTestFailed(d diskcmd.SCSI, id *diskcmd.ATAIdentity, status byte) bool {
	var results []byte
	if status != 0 {
		results = append(results, status)
	}
	if id.Bit(84, 1) {
		results = append(results, ataSelfTestLog(d)...)
	}
	return lastSelfTestFailed(results, 3, 8)
}

// ataSelfTestLog reads the SMART self-test log, a ring buffer whose entries are numbered from 1.
func ataSelfTestLog(d diskcmd.SCSI) (results []byte) {
	const address, first, size, count, indexAt = 0x06, 2, 24, 21, 508
	log, err := diskcmd.ReadSMARTLog(d, address, 0)
	if err != nil || diskcmd.Checksum(log) != 0 {
		return nil
	}
	newest := int(log[indexAt])
	if newest == 0 || newest > count {
		return nil
	}
	for age := range count {
		entry := (newest - 1 - age + count) % count
		results = append(results, log[first+entry*size+1]>>4)
	}
	return results
}

// selfTestFailed reads the Self-Test Results page, in which parameter 1 is the newest.
func (l scsiLog) selfTestFailed() bool {
	const count = 20
	body, _ := l.page(pageSelfTest)
	var results []byte
	for age := range uint16(count) {
		if entry := logParameter(body, age+1); len(entry) > 0 {
			results = append(results, entry[0]&0x0f)
		}
	}
	return lastSelfTestFailed(results, 3, 7)
}

// nvmeSelfTestFailed asks only controllers that have self-tests. Others would add each request to their error log.
func nvmeSelfTestFailed(d diskcmd.NVMe) bool {
	const hasSelfTests = 1 << 4
	const page, first, size, count = 0x06, 4, 28, 20
	controller, err := diskcmd.IdentifyController(d)
	if err != nil || controller.OACS&hasSelfTests == 0 {
		return false
	}
	log, err := diskcmd.LogPage(d, page, first+count*size)
	if err != nil {
		return false
	}
	var results []byte
	for age := range count {
		results = append(results, log[first+age*size]&0x0f)
	}
	return lastSelfTestFailed(results, 5, 7)
}
