package fleet

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

var hiddenPERC = wire.HiddenStorage{Kind: wire.HiddenRAID, Name: "storage controller 1000:005d at 0000:18:00.0", Driver: "megaraid_sas"}

func sanitizing(serial string) wire.Disk {
	return offering(serial, wire.EraseOffer{Commands: []wire.EraseCommand{wire.CommandSanitizeBlock, wire.CommandSanitizeCrypto}})
}

func hiding(b ReportMachine, hidden ...wire.HiddenStorage) ReportMachine {
	b.Inventory.Hidden = hidden
	b.Inventory.RepeatHidden()
	return b
}

func TestAChosenCommandNeedsItsMethod(t *testing.T) {
	t.Parallel()
	for _, set := range []Settings{
		{Erase: wire.EraseClear, EraseCommand: "shred"},
		{Erase: wire.EraseClear, EraseCommand: wire.CommandSignatures},
		{Erase: wire.EraseQuick, EraseCommand: wire.CommandOverwrite},
		{Erase: wire.ErasePurge, EraseCommand: wire.CommandFormatCrypto},
		{Image: "debian-12", EraseOthers: wire.EraseClear, EraseCommand: wire.CommandOverwrite},
	} {
		if ErrorCode(set.Check()) != Invalid {
			t.Errorf("%s by %s passes", set.Erase, set.EraseCommand)
		}
	}
}

func TestAnOverwriteThatWasNotApprovedIsNotCertified(t *testing.T) {
	t.Parallel()
	r, purge := newRig(t), createErase("e1")
	purge.Spec.Erase = wire.ErasePurge
	r.must(RaiseLevel{Level: Level}, currentReport("boot-1", sanitizing("A")), purge)
	r.must(r.approveErase("e1"))
	r.must(r.start("e1"))
	finish := r.finishErase("e1")
	finish.Disks[0].Command = wire.CommandOverwrite
	r.refused(Conflict, finish)
}

func TestAnEraseThatWasApprovedForAnOlderAgent(t *testing.T) {
	t.Parallel()
	for _, approvedAt := range []int{LevelConsent, Level} {
		for newAgent, says := range map[bool]string{false: "an older agent did the erase", true: "behind storage controller 1000:005d"} {
			r, older := newRig(t), currentReport("boot-1", sanitizing("A"))
			older.Inventory.Version = 2
			r.must(RaiseLevel{Level: approvedAt}, older, createErase("e1"))
			r.must(r.approveErase("e1"), RaiseLevel{Level: Level})
			approved := r.task("e1").PlanHash
			if newAgent {
				newer := hiding(currentReport("boot-2", sanitizing("A")), hiddenPERC)
				r.must(newer, newer)
			}
			if task := r.task("e1"); task.Status != wire.StatusApproved || task.PlanHash != approved {
				t.Fatalf("at level %d the task is %s: %v", approvedAt, task.Status, task.Logs)
			}
			r.must(r.start("e1"))
			r.must(r.finishErase("e1"))
			if e := r.s.Certificate(1); e.Result != ResultPartial || len(e.NotReached) != 1 || !strings.Contains(e.NotReached[0], says) {
				t.Errorf("at level %d the certificate is %s, with %q", approvedAt, e.Result, e.NotReached)
			}
		}
	}
}
