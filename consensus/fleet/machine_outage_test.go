package fleet

import "testing"

func TestUpgradeKeepsOutagesAndTakesPowerOffsAsIntended(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		unseen   bool
		power    string
		restored bool
		want     DownCause
	}{
		"running":                  {power: PowerOn},
		"dead":                     {unseen: true, power: PowerOn, want: DownOutage},
		"shut down":                {unseen: true, power: PowerOff, want: DownOrdered},
		"shut down in the backup":  {unseen: true, power: PowerOff, restored: true, want: DownOrdered},
		"unread since the restore": {unseen: true, power: PowerOn, restored: true},
	} {
		r := newRig(t)
		r.must(debian(), RaiseLevel{Level: LevelObserved}, PutCluster{Cluster{ID: "c"}}, report("boot-1"), create("t1"))
		r.install("t1")
		r.must(ReportUp{PhoneToken: r.task("t1").PhoneToken}, PutBMC{MachineID: "m1", Address: new("10.0.9.1")})
		reading := r.powerStep(PowerDone)
		reading.Reading.State = c.power
		reading.Reading.Protocol = "redfish"
		r.must(reading)
		if c.unseen {
			r.must(NotePresence{[]Presence{{MachineID: "m1", TaskID: "t1", UnseenSince: r.at, OtherMAC: true}}})
		}
		if c.restored {
			r.must(RaiseEpoch{Reason: "restored from a backup"})
		}
		if got := r.machine("m1").Monitoring; got != (Monitoring{}) {
			t.Errorf("%s: got %+v before the upgrade, want nothing", name, got)
		}
		r.must(RaiseLevel{Level: LevelOutages})
		if got := r.machine("m1").Monitoring.Down; got != c.want {
			t.Errorf("%s: got the cause %q, want %q", name, got, c.want)
		}
	}
}
