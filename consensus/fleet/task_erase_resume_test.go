package fleet

import (
	"fmt"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

// halfErased are the usedDisks as an erase that is under way leaves them.
func halfErased() []wire.Disk {
	disks := usedDisks()
	disks[0].Contents, disks[1].Contents = wire.Contents{}, wire.Contents{Signatures: []string{wire.UnknownData}}
	return disks
}

func TestAnEraseThatWroteNothingDoesNotWaitForAMachineInUse(t *testing.T) {
	t.Parallel()
	r := erasing(t)
	r.must(PutBMC{MachineID: "m1", Address: new("10.0.9.1")})
	r.at = r.at.Add(3 * 24 * time.Hour) // its system has run from its disk meanwhile
	r.must(AskPower{MachineID: "m1", Action: PowerCycle, Netboot: true}, ServeBoot{MAC: mac1}, currentReport("boot-2", usedDisks()...))
	r.wantLogged("e1", "may have been in use")
	r.refused(Conflict, r.start("e1"))
	if boot := r.s.Boot(mac1); boot.Action != BootLocal {
		t.Errorf("its system is whole, and it boots %s: %s", boot.Action, boot.Reason)
	}

	r = erasing(t)
	r.must(currentReport("boot-2", usedDisks()...)) // at once
	r.must(r.start("e1"))
}

func TestTheApprovalOfAnEraseDoesNotLastForEver(t *testing.T) {
	t.Parallel()
	r := erasing(t)
	r.must(r.reportDisks("e1", r.disksIn("e1", wire.EraseDone, wire.EraseRunning)))
	r.at = r.at.Add(365 * 24 * time.Hour)
	r.must(currentReport("boot-2", halfErased()...))
	r.refused(Conflict, r.start("e1"))
	if r.s.Boot(mac1).Action != BootAgent {
		t.Error("it is told to boot a disk that is erased")
	}
}

func TestAnEraseThatCrashesItsMachineGivesUp(t *testing.T) {
	t.Parallel()
	r := erasing(t)
	for boot := range 50 {
		r.must(currentReport(fmt.Sprint("again-", boot), halfErased()...))
	}
	r.refused(Conflict, r.start("e1"))
}

func TestADiskThatWasWrittenToAgainIsNeitherErasedAgainNorCertified(t *testing.T) {
	t.Parallel()
	r := erasing(t)
	r.must(r.reportDisks("e1", r.disksIn("e1", wire.EraseDone, wire.EraseRunning)))
	now := halfErased()
	now[0] = withDebian(sda())
	r.must(currentReport("boot-2", now...))
	r.refused(Conflict, r.start("e1"))
	if e := r.s.Certificate(1); e == nil || len(e.Erased) > 0 {
		t.Errorf("the certificate is %s", plain.JSON(e))
	}
}

func TestNoLaterWordClearsADiskThatLied(t *testing.T) {
	t.Parallel()
	r := erasing(t)
	late := r.reportDisks("e1", r.disksIn("e1", wire.EraseDone, wire.EraseRunning))
	r.must(r.reportDisks("e1", r.disksIn("e1", wire.EraseDone, wire.EraseKeptData)), late)
	if got := r.task("e1").DiskErasures()[1].State; got != wire.EraseKeptData {
		t.Errorf("it is %s", got)
	}
	r.refused(Conflict, r.finishErase("e1"))
}

func TestErasingDataSparesASystemOnAnyKindOfDisk(t *testing.T) {
	t.Parallel()
	card, lun, encrypted := withDebian(sda()), withDebian(sda()), sda()
	card.Removable = true
	lun.Transport, lun.Erasing = "fc", &wire.EraseOffer{Remote: true}
	encrypted.Contents = wire.Contents{Table: "mbr", Partitions: []wire.Partition{{Number: 1, SizeBytes: gb, Filesystem: "luks"}}}
	medium, more := withDebian(sda()), usedDisks()[1]
	more.Name, more.Serial = "sdm", "MORE"
	medium.Transport, medium.Erasing = "usb", &wire.EraseOffer{Remote: true}
	for name, c := range map[string]struct {
		kept wire.Disk
		want BootAction
	}{"card": {card, BootLocal}, "SAN": {lun, BootLocal}, "BIOS": {encrypted, BootLocal}, "virtual medium": {medium, BootAgent}} {
		r := newRig(t)
		r.must(RaiseLevel{Level: Level}, currentReport("boot-1", c.kept, usedDisks()[1], more), createErase("e1", "DATA"))
		r.must(r.approveErase("e1"))
		r.must(r.start("e1"))
		r.must(r.finishErase("e1"))
		if boot := r.s.Boot(mac1); boot.Action != c.want {
			t.Errorf("%s: it boots %s: %s", name, boot.Action, boot.Reason)
		}
	}
}
