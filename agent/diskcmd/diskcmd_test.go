package diskcmd

import (
	"bytes"
	"encoding/binary"
	"errors"
	"reflect"
	"slices"
	"syscall"
	"testing"
	"unsafe"
)

type scsiFunc func(SCSICommand) (int, error)

func (f scsiFunc) Send(c SCSICommand) (int, error) { return f(c) }

type nvmeFunc func(NVMeCommand) (uint32, error)

func (f nvmeFunc) Admin(c NVMeCommand) (uint32, error) { return f(c) }

var (
	descriptorGood   = []byte{0x72, 1, 0, 0x1d, 0, 0, 0, 14, 9, 12, 1, 0, 0x80, 1, 4, 1, 5, 2, 6, 3, 0xa0, 0x50}
	descriptorAbort  = []byte{0x72, 0xb, 0, 0, 0, 0, 0, 14, 9, 12, 0, 4, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0x51}
	fixedGood        = []byte{0xf0, 0, 1, 0, 0x50, 0xa0, 7, 10, 0xc0, 0, 0x4f, 0xc2, 0, 0x1d, 0, 0, 0, 0}
	fixedAbort       = []byte{0x70, 0, 0xb, 0, 0, 0, 0, 10, 4, 0x51, 0, 0, 0, 0, 0, 0, 0, 0}
	fixedSanitizing  = []byte{0x70, 0, 2, 0, 0, 0, 0, 10, 0, 0, 0, 0, 4, 0x1b, 0, 0x80, 0x40, 0}
	listedSanitizing = []byte{0x72, 2, 4, 0x1b, 0, 0, 0, 8, 2, 6, 0, 0, 0x80, 0x40, 0, 0}
)

func TestTheKernelsStructuresHaveTheirSizes(t *testing.T) {
	var n nvmePassthrough
	var s sgHeader
	got := []uintptr{
		unsafe.Sizeof(n), unsafe.Offsetof(n.address), unsafe.Offsetof(n.length), unsafe.Offsetof(n.dwords), unsafe.Offsetof(n.timeoutMillis),
		unsafe.Sizeof(s), unsafe.Offsetof(s.data), unsafe.Offsetof(s.timeoutMillis), unsafe.Offsetof(s.status), unsafe.Offsetof(s.residue),
	}
	if want := []uintptr{72, 24, 36, 40, 64, 88, 16, 40, 64, 72}; !slices.Equal(got, want) {
		t.Errorf("sizes and offsets are %v, want %v", got, want)
	}
}

func TestWhatIsNoDiskRefusesBothKindsOfCommand(t *testing.T) {
	d, err := Open("/dev/null")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = d.Close() }()
	if _, err := IdentifyController(d); !errors.Is(err, syscall.ENOTTY) {
		t.Errorf("NVMe: %v", err)
	}
	if _, err := IdentifyATA(d); !errors.Is(err, syscall.ENOTTY) {
		t.Errorf("ATA: %v", err)
	}
}

func TestEveryStatusButGoodIsAnError(t *testing.T) {
	for want, h := range map[string]sgHeader{
		"sense 0b/00/00":                       {status: 2, driverStatus: 8, senseLength: 18},
		"SCSI status 0x08":                     {status: 8},
		"command timed out":                    {hostStatus: 3},
		"host status 0x00, driver status 0x06": {driverStatus: 6},
	} {
		if err := h.refusal(fixedAbort); err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	if err := new(sgHeader).refusal(fixedAbort); err != nil {
		t.Errorf("good is %v", err)
	}
}

func TestProgressInBothSenseFormats(t *testing.T) {
	for _, data := range [][]byte{fixedSanitizing, listedSanitizing} {
		got, err := RequestSense(scsiFunc(func(c SCSICommand) (int, error) { return copy(c.In, data), nil }))
		if want := (Sense{Key: KeyNotReady, ASC: 4, ASCQ: 0x1b, Progress: 0x4000, HasProgress: true}); got != want || err != nil {
			t.Errorf("% x: %#v, %v", data, got, err)
		}
	}
}

func TestAnswersToATACommands(t *testing.T) {
	for name, c := range map[string]struct {
		sense   []byte
		want    ATAResult
		wantErr string
	}{
		"descriptor":         {sense: descriptorGood, want: ATAResult{Status: 0x50, Device: 0xa0, Count: 0x8001, LBA: 0x060504030201}},
		"fixed":              {sense: fixedGood, want: ATAResult{Status: 0x50, Device: 0xa0, Count: 7, LBA: 0xc24f00, Partial: true}},
		"descriptor refusal": {sense: descriptorAbort, want: ATAResult{Status: 0x51, Error: 4}, wantErr: "ATA status 0x51, error 0x04"},
		"fixed refusal":      {sense: fixedAbort, wantErr: "sense 0b/00/00"},
		"no registers":       {wantErr: ErrNoRegisters.Error()},
	} {
		got, err := SendATA(scsiFunc(func(SCSICommand) (int, error) {
			if c.sense == nil {
				return 0, nil
			}
			return 0, &SCSIError{Status: StatusCheckCondition, Sense: ParseSense(c.sense)}
		}), ATACommand{Registers: true})
		text := ""
		if err != nil {
			text = err.Error()
		}
		if got != c.want || text != c.wantErr {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}

func TestAnATACommandOnTheWire(t *testing.T) {
	c := ATACommand{Command: 0xb4, Feature: 0x14, Count: 0x0102, LBA: 0x4f57aabbccdd, Device: 0x40, Extended: true, Registers: true}
	want := []byte{0x85, 0x07, 0x20, 0, 0x14, 1, 2, 0xaa, 0xdd, 0x57, 0xcc, 0x4f, 0xbb, 0x40, 0xb4, 0}
	if !bytes.Equal(c.cdb(), want) {
		t.Errorf("got % x", c.cdb())
	}
	if back, _ := ParseATACommand(SCSICommand{CDB: want}); !reflect.DeepEqual(back, c) {
		t.Errorf("read back as %+v", back)
	}
}

func TestIdentifyATABelievesOnlyASoundAnswer(t *testing.T) {
	sector := make([]byte, 512)
	disk := scsiFunc(func(c SCSICommand) (int, error) { return copy(c.In, sector), nil })
	if _, err := IdentifyATA(disk); err == nil {
		t.Error("an empty answer is accepted")
	}
	copy(sector[20:], "1S 2")
	copy(sector[54:], "iDks")
	sector[119], sector[510] = 0x10, 0xa5
	if _, err := IdentifyATA(disk); err == nil {
		t.Error("a wrong checksum is accepted")
	}
	sector[511] = -Checksum(sector)
	id, err := IdentifyATA(disk)
	if err != nil || id.Serial() != "S12" || id.Model() != "Disk" || !id.Bit(59, 12) || id.Bit(59, 13) {
		t.Errorf("%v, %v", id, err)
	}
}

func TestIdentifyNVMe(t *testing.T) {
	disk := nvmeFunc(func(c NVMeCommand) (uint32, error) {
		switch c.CDW10 {
		case CNSController:
			copy(c.Data[4:], "S1  ")
			c.Data[256], c.Data[328], c.Data[516], c.Data[524] = 0x0a, 3, 32, 4
		case CNSActiveNamespaces:
			c.Data[0], c.Data[4] = 1, 3
		case CNSNamespace:
			binary.LittleEndian.PutUint64(c.Data, 1000)
			c.Data[26], c.Data[128+4*17+2] = 0x21, 12
		default:
			return 0, NVMeStatus(0x4002)
		}
		return 0, nil
	})
	if got, _ := IdentifyController(disk); got != (Controller{Serial: "S1", OACS: 0x0a, SANICAP: 3, Namespaces: 32, FNA: 4}) {
		t.Errorf("controller: %+v", got)
	}
	if got, _ := Namespaces(disk, CNSActiveNamespaces); !slices.Equal(got, []uint32{1, 3}) {
		t.Errorf("namespaces: %v", got)
	}
	if got, _ := IdentifyNamespace(disk, CNSNamespace, 1); got.SizeBytes != 4096000 {
		t.Errorf("namespace: %+v", got)
	}
	var status NVMeStatus
	if _, err := Namespaces(disk, CNSAllocatedNamespaces); !errors.As(err, &status) || status.Code() != NVMeInvalidField {
		t.Errorf("refusal: %v", err)
	}
}

func FuzzParseSense(f *testing.F) {
	for _, seed := range [][]byte{descriptorGood, descriptorAbort, fixedGood, fixedAbort, fixedSanitizing, listedSanitizing} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if s := ParseSense(data); s.Key > 0x0f {
			t.Errorf("key %#x", s.Key)
		}
	})
}
