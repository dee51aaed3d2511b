package health

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/diskcmd"
)

var illegal = &diskcmd.SCSIError{Status: diskcmd.StatusCheckCondition, Sense: diskcmd.Sense{Key: diskcmd.KeyIllegalRequest, ASC: 0x20}}

// fakeDisk refuses what it has no answer for.
type fakeDisk struct {
	log  []byte // NVMe
	news int    // unit attentions that come first

	pages       map[byte][]byte // SCSI, without headers; one that is nil is listed and refused
	defects     []byte          // the flags of the list, and its length in two bytes; nil: an empty list
	defectsFail map[byte]error  // by opcode

	isATA      bool
	model      string
	smartOff   bool
	status     uint64          // the LBA in the answer to SMART RETURN STATUS; 0: the controller drops it
	attributes map[byte]uint64 // raw values
	marks      map[byte]byte   // their values, if not 100
	garbled    bool            // the attributes' checksum is wrong
	statistics map[byte][]byte // pages; one that is nil is listed and refused
	refuses    []byte          // ATA commands, and features of SMART
	hangs      bool            // it must not be asked for the directory of its logs

	selfTests      []byte // the log of ATA or NVMe; nil: not supported; empty: NVMe refuses it
	selfTestStatus byte   // ATA
	rpm            uint16 // ATA

	before   func() // each command
	commands atomic.Int32
}

func (f *fakeDisk) Close() error { return nil }

func (f *fakeDisk) begin() {
	f.commands.Add(1)
	if f.before != nil {
		f.before()
	}
}

func (f *fakeDisk) Admin(c diskcmd.NVMeCommand) (uint32, error) {
	f.begin()
	if c.Opcode == diskcmd.NVMeIdentify && f.selfTests != nil {
		c.Data[256] = 0x10
		return 0, nil
	}
	if c.CDW10 == 140<<16|6 && len(f.selfTests) > 0 {
		copy(c.Data, f.selfTests)
		return 0, nil
	}
	if f.log == nil || c.Opcode != diskcmd.NVMeGetLogPage || c.CDW10 != 127<<16|2 {
		return 0, diskcmd.NVMeStatus(0x4002)
	}
	copy(c.Data, f.log)
	return 0, nil
}

func (f *fakeDisk) Send(c diskcmd.SCSICommand) (int, error) {
	f.begin()
	if f.news > 0 {
		f.news--
		return 0, &diskcmd.SCSIError{Status: diskcmd.StatusCheckCondition, Sense: diskcmd.Sense{Key: diskcmd.KeyUnitAttention, ASC: 0x29}}
	}
	if command, isATA := diskcmd.ParseATACommand(c); isATA && f.isATA {
		return len(c.In), f.ata(command)
	}
	if c.CDB[0] == 0x37 || c.CDB[0] == 0xb7 {
		return f.defectList(c)
	}
	if c.CDB[0] != 0x4d || f.pages == nil {
		return 0, illegal
	}
	page := c.CDB[2] & 0x3f
	body := f.pages[page]
	if page == pageList {
		for listed := range f.pages {
			body = append(body, listed)
		}
	} else if body == nil {
		return 0, illegal
	}
	return copy(c.In, append([]byte{page, 0, byte(len(body) >> 8), byte(len(body))}, body...)), nil
}

func (f *fakeDisk) defectList(c diskcmd.SCSICommand) (int, error) {
	list := f.defects
	if list == nil {
		list = []byte{0x0c, 0, 0}
	}
	header := []byte{0, list[0], list[1], list[2]}
	if c.CDB[0] == 0xb7 {
		header = []byte{0, list[0], 0, 0, 0, 0, list[1], list[2]}
	}
	return copy(c.In, header), f.defectsFail[c.CDB[0]]
}

func (f *fakeDisk) ataLog(log byte, first int, out []byte) error {
	if log == 0 {
		if f.hangs {
			panic("the disk was asked for its directory")
		}
		if f.statistics != nil {
			out[8] = 8
		}
		return nil
	}
	if log == 6 {
		copy(out, f.selfTests)
		return nil
	}
	if log != 4 || f.statistics == nil {
		return illegal
	}
	for i := range len(out) / 512 {
		number := byte(first + i)
		page, listed := f.statistics[number]
		if !listed && number == 0 {
			page = append([]byte{1, 0, 0, 0, 0, 0, 0, 0, byte(len(f.statistics) + 1), 0}, slices.Sorted(maps.Keys(f.statistics))...)
		}
		if listed && page == nil {
			return illegal
		}
		copy(out[512*i:][:512], page)
	}
	return nil
}

func (f *fakeDisk) ata(c diskcmd.ATACommand) error {
	isSMART := c.Command == 0xb0 && c.LBA&^0xff == 0xc24f00 && !f.smartOff
	switch {
	case slices.Contains(f.refuses, c.Command) || isSMART && slices.Contains(f.refuses, byte(c.Feature)):
		return illegal
	case c.Command == 0x2f && c.Extended:
		return f.ataLog(byte(c.LBA), int(c.LBA>>8), c.In)
	case isSMART && c.Feature == 0xd5:
		return f.ataLog(byte(c.LBA), 0, c.In)
	case c.Command == diskcmd.ATAIdentify:
		for i, letter := range []byte(fmt.Sprintf("%-40s", cmp.Or(f.model, "DISK"))) {
			c.In[54+(i^1)] = letter
		}
		c.In[2*82], c.In[2*84] = 1, 0x21
		if f.selfTests != nil {
			c.In[2*84] |= 2
		}
		binary.LittleEndian.PutUint16(c.In[2*217:], f.rpm)
		if !f.smartOff {
			c.In[2*85] = 1
		}
	case isSMART && c.Feature == 0xda:
		if f.status != 0 {
			sense := diskcmd.Sense{Key: diskcmd.KeyRecovered, ASCQ: 0x1d, ATA: &diskcmd.ATAResult{Status: 0x50, LBA: f.status}}
			return &diskcmd.SCSIError{Status: diskcmd.StatusCheckCondition, Sense: sense}
		}
	case isSMART && c.Feature == 0xd0:
		entry := c.In[2:]
		for id, raw := range f.attributes {
			mark, given := f.marks[id]
			if !given {
				mark = 100
			}
			entry[0], entry[3] = id, mark
			binary.LittleEndian.PutUint64(entry[5:], raw)
			entry = entry[12:]
		}
		c.In[363] = f.selfTestStatus
		if !f.garbled {
			c.In[511] = -diskcmd.Checksum(c.In)
		}
	default:
		return illegal
	}
	return nil
}

// nvmeLog is that of a healthy disk, with some bytes changed.
func nvmeLog(changes map[int]byte) []byte {
	log := make([]byte, 512)
	binary.LittleEndian.PutUint16(log[1:], 273+40)
	log[3], log[4], log[5], log[128] = 100, 10, 3, 200
	for at, b := range changes {
		log[at] = b
	}
	return log
}

func readerOf(t *testing.T, disks map[string]*fakeDisk) *Reader {
	return &Reader{
		root: t.TempDir(), now: time.Now, patience: time.Minute, commonSpeed: func(string) int { return 0 },
		open: func(name string) (device, error) {
			if disks[name] == nil {
				return nil, os.ErrNotExist
			}
			return disks[name], nil
		},
	}
}

func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, content := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
