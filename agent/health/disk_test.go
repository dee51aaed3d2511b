package health

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/agent/diskcmd"
	"github.com/lpmos/lpmos/agent/wire"
)

var (
	nvme     = wire.Disk{Name: "nvme0n1", Serial: "N", Transport: "nvme"}
	hardDisk = wire.Disk{Name: "sda", Serial: "A", Transport: "sata", Rotational: true}
	ssdOnHBA = wire.Disk{Name: "sdb", Serial: "B", Transport: "scsi"}
	sas      = wire.Disk{Name: "sdc", Serial: "C", Transport: "sas", Vendor: "SEAGATE", Rotational: true}
	sasSSD   = wire.Disk{Name: "sdf", Serial: "F", Transport: "sas", Vendor: "ACME"}
	volume   = wire.Disk{Name: "sdd", Serial: "D", Transport: "scsi", Vendor: "DELL", Erasing: &wire.EraseOffer{RAID: "megaraid_sas"}}
)

type raw = map[byte]uint64

func exception(asc, ascq byte) map[byte][]byte {
	return map[byte][]byte{pageExceptions: {0, 0, 3, 3, asc, ascq, 38}}
}

func read(ctx context.Context, r *Reader, disks ...wire.Disk) []wire.DiskHealth {
	return r.Read(ctx, wire.Inventory{Disks: disks}).Disks
}

func TestGradesOfDisks(t *testing.T) {
	const good, bad, unknown = wire.GradeGood, wire.GradeBad, wire.GradeUnknown
	sound, noList := exception(0, 0), map[byte]error{0x37: illegal, 0xb7: illegal}
	worn := pages{pageExceptions: sound[pageExceptions], pageSolidState: {0, 1, 3, 4, 0, 0, 0, 106}}
	otherFormat := &diskcmd.SCSIError{Status: diskcmd.StatusCheckCondition, Sense: diskcmd.Sense{Key: diskcmd.KeyRecovered, ASC: 0x1c}}
	for name, c := range map[string]struct {
		disk   wire.Disk
		fake   *fakeDisk
		grade  wire.Grade
		reason string
	}{
		"NVMe":                 {nvme, &fakeDisk{log: nvmeLog(nil)}, good, ""},
		"NVMe, spare 0 of 0":   {nvme, &fakeDisk{log: nvmeLog(map[int]byte{3: 0, 4: 0})}, good, ""},
		"NVMe, no spare":       {nvme, &fakeDisk{log: nvmeLog(map[int]byte{3: 9})}, bad, "its spare blocks are used up"},
		"NVMe, two warnings":   {nvme, &fakeDisk{log: nvmeLog(map[int]byte{0: 0x0c})}, bad, "no longer reliable; it has become read-only"},
		"NVMe, worn":           {nvme, &fakeDisk{log: nvmeLog(map[int]byte{5: 100})}, bad, wornOut},
		"NVMe, media errors":   {nvme, &fakeDisk{log: nvmeLog(map[int]byte{160: 2})}, bad, "2 media errors"},
		"NVMe, logged refusal": {nvme, &fakeDisk{log: nvmeLog(map[int]byte{176: 9})}, good, ""},
		"NVMe, all zeros":      {nvme, &fakeDisk{log: []byte{}}, unknown, "empty"},
		"NVMe, refusing":       {nvme, &fakeDisk{}, unknown, "0x4002"},

		"ATA":                        {hardDisk, &fakeDisk{isATA: true, status: 0xc24f00, attributes: raw{1: 1 << 30, 5: 7 << 32}}, good, ""},
		"ATA, failing":               {hardDisk, &fakeDisk{isATA: true, status: 0x2cf400}, bad, "predicts its own failure"},
		"ATA, pending":               {hardDisk, &fakeDisk{isATA: true, status: 0xc24f00, attributes: raw{197: 8}}, bad, "cannot read 8 sectors"},
		"ATA, found by its scan":     {hardDisk, &fakeDisk{isATA: true, status: 0xc24f00, attributes: raw{198: 1}}, bad, "cannot read 1 sector"},
		"ATA, media errors":          {hardDisk, &fakeDisk{isATA: true, status: 0xc24f00, attributes: raw{187: 3}}, bad, "3 media errors"},
		"ATA, reallocated":           {hardDisk, &fakeDisk{isATA: true, status: 0xc24f00, attributes: raw{5: 2}}, bad, "replaced 2 bad sectors"},
		"ATA, flash that has aged":   {ssdOnHBA, &fakeDisk{isATA: true, status: 0xc24f00, attributes: raw{5: 2}}, good, ""},
		"ATA, garbled attributes":    {hardDisk, &fakeDisk{isATA: true, status: 0xc24f00, attributes: raw{197: 8}, garbled: true}, unknown, "checksum mismatch"},
		"ATA, garbled status":        {hardDisk, &fakeDisk{isATA: true, status: 0x64add7}, unknown, "invalid response"},
		"ATA, SMART off":             {hardDisk, &fakeDisk{isATA: true, smartOff: true}, unknown, "SMART is disabled"},
		"a good SSD behind MegaRAID": {ssdOnHBA, &fakeDisk{isATA: true, attributes: raw{5: 0, 197: 0}}, unknown, "the controller does not return"},
		"a bad SSD behind MegaRAID":  {ssdOnHBA, &fakeDisk{isATA: true, model: "INTEL SSD", attributes: raw{197: 5}}, bad, "5 sectors"},

		"SCSI":                      {sas, &fakeDisk{pages: exception(0, 0)}, good, ""},
		"SCSI, after a reset":       {sas, &fakeDisk{pages: exception(0, 0), news: 2}, good, ""},
		"SCSI, endless news":        {sas, &fakeDisk{news: 1000}, unknown, "06/29/00"},
		"SCSI, failing":             {sas, &fakeDisk{pages: exception(0x5d, 0x10)}, bad, "predicts its own failure (sense 5d/10)"},
		"SCSI, hot":                 {sas, &fakeDisk{pages: exception(0x0b, 1)}, bad, "temperature"},
		"SCSI, no verdict":          {sas, &fakeDisk{pages: map[byte][]byte{}}, unknown, "failure prediction status"},
		"SCSI, no log":              {sas, &fakeDisk{}, unknown, "05/20/00"},
		"SCSI, a refused page":      {sas, &fakeDisk{pages: map[byte][]byte{pageExceptions: sound[pageExceptions], pageReadErrors: nil}}, unknown, "cannot read log page 0x03"},
		"SCSI, a failed verify":     {sas, &fakeDisk{pages: map[byte][]byte{pageVerifyErrors: {0, 6, 2, 1, 4}}}, bad, "4 media errors"},
		"SCSI, grown defects":       {sas, &fakeDisk{pages: sound, defects: []byte{0x0c, 1, 8}}, bad, "replaced 33 bad sectors"},
		"SCSI, the short command":   {sas, &fakeDisk{pages: sound, defects: []byte{0x0c, 0, 8}, defectsFail: map[byte]error{0xb7: illegal}}, bad, "replaced 1 bad sector"},
		"SCSI, its own format":      {sas, &fakeDisk{pages: sound, defects: []byte{0x08, 0, 12}, defectsFail: map[byte]error{0xb7: otherFormat}}, bad, "replaced 3 bad sectors"},
		"SCSI, a vendor's format":   {sas, &fakeDisk{pages: sound, defects: []byte{0x0e, 0, 16}}, unknown, "cannot count"},
		"SCSI, factory defects":     {sas, &fakeDisk{pages: sound, defects: []byte{0x1c, 9, 0}}, unknown, "wrong defect list"},
		"SCSI, no list":             {sas, &fakeDisk{pages: sound, defectsFail: noList}, unknown, "cannot read the grown defect list"},
		"SCSI, flash with no list":  {sasSSD, &fakeDisk{pages: sound, defectsFail: noList}, good, ""},
		"SCSI, flash that has aged": {sasSSD, &fakeDisk{pages: sound, defects: []byte{0x0c, 0, 80}}, good, ""},
		"SCSI, worn flash":          {sasSSD, &fakeDisk{pages: worn}, bad, wornOut},
		"SCSI, a hard disk's wear":  {sas, &fakeDisk{pages: worn}, good, ""},
		"a RAID volume":             {volume, &fakeDisk{pages: exception(0, 0)}, unknown, "RAID volume (megaraid_sas)"},
		"a failing volume":          {volume, &fakeDisk{pages: exception(0x5d, 0)}, bad, "predicts"},

		"virtio":         {wire.Disk{Name: "vda", Transport: "virtio"}, nil, unknown, "this disk type"},
		"USB":            {wire.Disk{Name: "sde", Transport: "usb"}, nil, unknown, "USB"},
		"erasing itself": {wire.Disk{Name: "sda", Contents: wire.Contents{Unreadable: "a sanitize is running"}}, nil, unknown, "sanitize"},
		"gone":           {hardDisk, nil, unknown, "cannot open"},
	} {
		got := read(t.Context(), readerOf(t, map[string]*fakeDisk{c.disk.Name: c.fake}), c.disk)[0]
		if got.Disk != c.disk.ID() || got.Grade != c.grade || !strings.Contains(got.Reason, c.reason) {
			t.Errorf("%s: %s (%s), want %s (%s)", name, got.Grade, got.Reason, c.grade, c.reason)
		}
	}
}

var everyPage = map[byte][]byte{
	pageExceptions:  {0, 0, 3, 3, 0, 0, 38},
	pageTemperature: {0, 0, 3, 2, 0, 38, 0, 1, 3, 2, 0, 65},
	pageBackground:  {0, 0, 3, 4, 0, 0, 1, 0x2c},
	pageSolidState:  {0, 1, 3, 4, 0, 0, 0, 7},
	pageReadErrors:  {0, 5, 2, 2, 9, 9, 0, 6, 2, 2, 1, 0},
	pageSelfTest:    {0, 1, 3, 1, 0x20},
	pageWriteErrors: {0, 6, 2, 1, 1},
}

func TestFiguresOfDisks(t *testing.T) {
	r := readerOf(t, map[string]*fakeDisk{
		nvme.Name:     {log: nvmeLog(nil)},
		ssdOnHBA.Name: {isATA: true, status: 0xc24f00, attributes: raw{5: 2, 9: 77<<32 | 1234, 194: 45<<32 | 20<<16 | 31}},
		sasSSD.Name:   {pages: everyPage},
		"sdg":         {pages: map[byte][]byte{pageFactory: {0, 0, 0, 4, 0, 0, 2, 0x58}}},
	})
	want := []string{
		`"celsius":40,"power_on_hours":200,"percent_used":3,"media_errors":0}`,
		`"celsius":31,"power_on_hours":1234,"bad_sectors":2}`,
		`257 media errors","celsius":38,"power_on_hours":5,"percent_used":7,"media_errors":257,"bad_sectors":0}`,
		`"power_on_hours":10,"bad_sectors":0}`,
	}
	for i, h := range read(t.Context(), r, nvme, ssdOnHBA, sasSSD, wire.Disk{Name: "sdg", Vendor: "SEAGATE"}) {
		if got, _ := json.Marshal(h); !strings.HasSuffix(string(got), want[i]) {
			t.Errorf("got %s, want it to end in %s", got, want[i])
		}
	}
}

func TestADiskIsAskedOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &fakeDisk{log: nvmeLog(nil)}
		r := readerOf(t, map[string]*fakeDisk{nvme.Name: disk})
		for i, step := range []struct {
			before   func()
			commands int32 // each time, the SMART log and Identify
		}{
			{func() {}, 2},
			{func() { time.Sleep(askAgain / 2) }, 2},
			{func() { time.Sleep(askAgain) }, 4},
			{r.Forget, 6},
		} {
			step.before()
			if got := read(t.Context(), r, nvme)[0]; got.Grade != wire.GradeGood || disk.commands.Load() != step.commands {
				t.Errorf("step %d: %s after %d commands", i, got.Grade, disk.commands.Load())
			}
		}
	})
}

func TestADiskThatHangsIsWaitedForOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wakes := make(chan struct{})
		hanging := &fakeDisk{isATA: true, status: 0xc24f00, attributes: raw{5: 0}, before: func() { <-wakes }}
		r := readerOf(t, map[string]*fakeDisk{hardDisk.Name: hanging, nvme.Name: {log: nvmeLog(nil)}})
		began := time.Now()
		for range 3 {
			got := read(t.Context(), r, hardDisk, nvme)
			if got[0].Grade != wire.GradeUnknown || got[1].Grade != wire.GradeGood {
				t.Errorf("got %+v", got)
			}
			r.Forget()
		}
		if took := time.Since(began); took != r.patience || hanging.commands.Load() != 1 {
			t.Errorf("took %s and %d commands", took, hanging.commands.Load())
		}
		close(wakes)
		synctest.Wait()
		if got := read(t.Context(), r, hardDisk)[0]; got.Grade != wire.GradeGood {
			t.Errorf("awake again: %+v", got)
		}
	})
}

func TestNoCommandFollowsAnInterruption(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, interrupt := context.WithCancel(t.Context())
		disk := &fakeDisk{isATA: true, status: 0xc24f00, attributes: raw{5: 0}, before: interrupt}
		r := readerOf(t, map[string]*fakeDisk{hardDisk.Name: disk})
		read(ctx, r, hardDisk)
		synctest.Wait()
		if n := disk.commands.Load(); n != 1 {
			t.Errorf("%d commands", n)
		}
		if got := read(t.Context(), r, hardDisk)[0]; got.Grade != wire.GradeGood {
			t.Errorf("afterwards: %+v", got)
		}
	})
}

func FuzzAnswersOfDisks(f *testing.F) {
	for _, body := range everyPage {
		f.Add(body)
	}
	f.Add(nvmeLog(nil))
	f.Add(ataWithTests(0, 1, 7).selfTests)
	f.Add(statisticsPage(statisticsErrors, 0x08, given|3))
	f.Fuzz(func(t *testing.T, answer []byte) {
		disk := &fakeDisk{log: answer, selfTests: answer, pages: map[byte][]byte{}}
		for page := range everyPage {
			disk.pages[page] = answer
		}
		if len(answer) >= 3 {
			disk.defects = answer
		}
		ata := &fakeDisk{isATA: true, status: 0xc24f00, attributes: raw{}, selfTests: answer, statistics: map[byte][]byte{}}
		for page := range byte(8) {
			ata.statistics[page] = answer
		}
		for _, id := range []byte{5, 9, 187, 194, 197, 198} {
			ata.attributes[id] = bigEndian(answer) >> 16
		}
		for _, h := range []wire.DiskHealth{nvmeHealth(disk), scsiHealth(disk, sas), scsiHealth(disk, sasSSD), ataHealth(ata, true), ataHealth(ata, false)} {
			if (h.Grade == wire.GradeGood) != (h.Reason == "") {
				t.Errorf("%s, because %q", h.Grade, h.Reason)
			}
		}
	})
}
