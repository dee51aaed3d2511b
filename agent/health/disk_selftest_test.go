package health

import (
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/diskcmd"
	"github.com/lpmos/lpmos/agent/wire"
)

// ataWithTests starts at the second entry of the ring buffer, so that the third newest result wraps around.
func ataWithTests(status byte, newestFirst ...byte) *fakeDisk {
	log := make([]byte, 512)
	log[0], log[508] = 1, 2
	for age, result := range newestFirst {
		log[[]int{27, 3, 483}[age]] = result<<4 | 9
	}
	log[511] = -diskcmd.Checksum(log)
	return &fakeDisk{isATA: true, status: 0xc24f00, attributes: raw{5: 0}, selfTestStatus: status, selfTests: log}
}

func scsiWithTests(newestFirst ...byte) *fakeDisk {
	var page []byte
	for age, result := range newestFirst {
		page = slices.Concat(page, []byte{0, byte(age + 1), 3, 16, 0x40 | result}, make([]byte, 15))
	}
	disk := &fakeDisk{pages: exception(0, 0)}
	disk.pages[0x10] = page
	return disk
}

func nvmeWithTests(newestFirst ...byte) *fakeDisk {
	log := make([]byte, 564)
	for age := range 20 {
		log[4+28*age] = 0x0f
	}
	for age, result := range newestFirst {
		log[4+28*age] = 0x20 | result
	}
	return &fakeDisk{log: nvmeLog(nil), selfTests: log}
}

func TestTheLastCompletedSelfTestCounts(t *testing.T) {
	garbled, refused := ataWithTests(0, 7), ataWithTests(0, 7)
	garbled.selfTests[511]++
	refused.refuses = []byte{0xd5}
	for name, c := range map[string]struct {
		disk   wire.Disk
		fake   *fakeDisk
		failed bool
	}{
		"ATA, never tested":          {hardDisk, ataWithTests(0), false},
		"ATA, only in the status":    {hardDisk, ataWithTests(0x79), true},
		"ATA, only in the log":       {hardDisk, ataWithTests(0, 7), true},
		"ATA, running":               {hardDisk, ataWithTests(0xf7), false},
		"ATA, failed, then aborted":  {hardDisk, ataWithTests(0x10, 1, 2, 5), true},
		"ATA, failed, then passed":   {hardDisk, ataWithTests(0, 0, 7), false},
		"ATA, garbled log":           {hardDisk, garbled, false},
		"ATA, refused log":           {hardDisk, refused, false},
		"SAS, failed":                {sas, scsiWithTests(7, 0), true},
		"SAS, failed, then running":  {sas, scsiWithTests(15, 2, 4), true},
		"SAS, failed, then passed":   {sas, scsiWithTests(1, 0, 7), false},
		"SAS, refused page":          {sas, scsiWithTests(), false},
		"NVMe, never tested":         {nvme, nvmeWithTests(), false},
		"NVMe, aborted by erasing":   {nvme, nvmeWithTests(3, 4, 8, 9), false},
		"NVMe, failed, then aborted": {nvme, nvmeWithTests(2, 7), true},
		"NVMe, failed, then passed":  {nvme, nvmeWithTests(0, 7), false},
		"NVMe, refused log":          {nvme, &fakeDisk{log: nvmeLog(nil), selfTests: []byte{}}, false},
	} {
		grade, reason := wire.GradeGood, ""
		if c.failed {
			grade, reason = wire.GradeBad, selfTestFailed
		}
		got := read(t.Context(), readerOf(t, map[string]*fakeDisk{c.disk.Name: c.fake}), c.disk)[0]
		if got.Grade != grade || got.Reason != reason {
			t.Errorf("%s: got %s (%s), want %s (%s)", name, got.Grade, got.Reason, grade, reason)
		}
	}
}
