package fleet

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestKeysAndEncryptionFollowTheDisks(t *testing.T) {
	t.Parallel()
	const earlier, later = 1, 1 << 40
	install := func(machine, task string, generation uint64, issued int64, seed string) wire.Contents {
		return wire.Contents{Table: "gpt", Partitions: []wire.Partition{{Number: 1, Label: seedName, Filesystem: seed}},
			Marker: &wire.Marker{MachineID: machine, TaskID: task, Generation: generation, Issued: issued}}
	}
	own, moved := install("m1", "t1", 1, earlier, "luks"), install("m2", "t2", 1, later, "luks")
	lost := install("m1", "t9", 1, later, "luks")
	for name, c := range map[string]struct {
		a, b      wire.Contents
		keys      string
		encrypted bool
	}{
		"unchanged":                   {a: own, keys: "t1[A]*", encrypted: true},
		"unreadable":                  {a: wire.Contents{Unreadable: "sector 0"}, keys: "t1[A]*", encrypted: true},
		"an older agent":              {a: wire.Contents{Partitions: own.Partitions}, keys: "t1[A]*", encrypted: true},
		"half of a mirror":            {b: own, keys: "t1[A]*", encrypted: true},
		"beside an older OS":          {a: own, b: install("m1", "t0", 1, earlier, "vfat"), keys: "t1[A]*", encrypted: true},
		"beside a moved disk":         {a: own, b: moved, keys: "t1[A]* t2[C]", encrypted: true},
		"replaced by a moved disk":    {a: moved, keys: "t2[C]* t1[A]", encrypted: true},
		"reinstalled":                 {a: lost, keys: "t1[A]", encrypted: true},
		"reinstalled on another disk": {a: own, b: lost, keys: "t1[A]", encrypted: true},
		"another run of the task":     {a: install("m1", "t1", 2, later, "luks"), keys: "t1[A]", encrypted: true},
		"reinstalled plain":           {a: install("m1", "t9", 1, later, "vfat"), keys: "t1[A]"},
		"another installer":           {a: wire.Contents{Table: "gpt", OS: "Windows", Marker: own.Marker}, keys: "t1[A]"},
		"wiped":                       {keys: "t1[A]"},
	} {
		t.Run(name, func(t *testing.T) {
			r := readyToEncrypt(t, disksBySerial("A")...)
			r.runInstall(taskWith("t1", Settings{Image: "encrypting"}), nil)
			other, task := withTPM(rackReport(2, disksBySerial("C")[0])), taskWith("t2", Settings{Image: "encrypting"})
			task.TargetMAC = other.MAC
			r.must(other)
			r.runInstall(task, nil)

			disks := disksBySerial("A B")
			disks[0].Contents, disks[1].Contents = c.a, c.b
			r.rebootWith(disks...)
			r.wantKeys(c.keys)
			_, isNeeded := r.s.NeededRecoveryKey("m1")
			wantSame(t, "needs a key", isNeeded, c.encrypted)
			wantSame(t, "the safeguard against a plain install", r.machine("m1").ForPlanner().Encrypted, true)
		})
	}
}

func TestAnInstallIsRetriedAfterItsTPMWasCleared(t *testing.T) {
	t.Parallel()
	r := readyToEncrypt(t, disksBySerial("A")...)
	r.must(taskWith("t1", Settings{Image: "encrypting"}))
	r.must(r.approve("t1"))
	r.must(r.start("t1"))
	r.must(r.finish("t1", &wire.TaskError{Code: wire.CodeTPM, Message: "lockout password"}))
	r.must(RetryTask{TaskID: "t1", PhoneToken: "second"})
	r.rebootWith(disksBySerial("A")...)
	r.must(r.approveErase("t1"))
	r.must(r.start("t1"))
	r.must(r.putKey("t1"), r.advance("t1", wire.StageConfiguring, 95), r.finishErase("t1"))
	r.wantKeys("t1[A]*")
}
