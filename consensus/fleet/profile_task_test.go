package fleet

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

const (
	installerKey   = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl"
	boundKickstart = "ignoredisk --only-use={{disk}}\n{{network:kickstart}}\n{{keys:kickstart}}\nhost {{name}} {{label:rack}}\ncurl {{up}}\n"
)

func kickstartProfile(text string) PutProfile {
	return PutProfile{Profile{Name: "ks", Kind: ProfileKernel, Erases: true, Args: "inst.ks={{answers}}ks.cfg",
		Kernel:  &ProfileFile{Name: "linux", Digest: strings.Repeat("aa", 32), SizeBytes: 1},
		Answers: []AnswerFile{{Name: "ks.cfg", Text: text}}}}
}

func dataDisk() wire.Disk {
	return wire.Disk{Name: "sdb", Serial: "DISK-B", WWN: "0x5000000000000002", SizeBytes: 500 * gb, LogicalSector: 512, Transport: "sata",
		Contents: wire.Contents{Signatures: []string{"xfs"}}}
}

// newInstallerRig has m1 waiting in the agent, with a blank disk and a data disk.
func newInstallerRig(t testing.TB, answers string) *rig {
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, PutCluster{Cluster{ID: "c"}}, debian(), kickstartProfile(answers), report("boot-1", sda(), dataDisk()))
	r.edit(MachineEdit{MachineID: "m1", Address: new("10.0.0.50/24"), Gateway: new("10.0.0.254"), Labels: map[string]string{"rack": "r7"}})
	return r
}

func installerTask(id string) CreateTask {
	set := Settings{Profile: "ks", SSHKeys: []string{installerKey + " ann's laptop"}, Network: &NetworkForm{Static: true}}
	return CreateTask{ID: id, TargetMAC: mac1, PhoneToken: "token-" + id, Spec: Spec{Settings: set, Hostname: "web1"}}
}

func (r *rig) takeInstaller(task string) TakeBoot {
	return TakeBoot{MAC: mac1, ID: r.task(task).runID()}
}

// handOver runs a task up to the start of its installer.
func (r *rig) handOver(b CreateTask) {
	r.t.Helper()
	r.must(b)
	r.must(r.approveErase(b.ID), report("boot-1", sda(), dataDisk()), LeaveAgent{SessionHash: "s-boot-1"})
	r.must(r.takeInstaller(b.ID))
}

func (r *rig) wantStatus(task string, want wire.Status) {
	r.t.Helper()
	if got := r.task(task); got.Status != want {
		r.t.Fatalf("got status %s (%s%s), want %s", got.Status, got.Problem, got.Review, want)
	}
}

func (r *rig) kickstartOf(token string) (string, error) {
	text, _, err := r.s.AnswerFor(token, "ks.cfg", "http://10.0.0.2:8080", "10.0.0.1", r.at)
	return text, err
}

func TestAnInstallerStartsOnceAfterAFreshReportAndEndsWithTheOSReport(t *testing.T) {
	t.Parallel()
	r := newInstallerRig(t, boundKickstart)
	r.must(installerTask("t1"))
	r.refused(Conflict, r.takeInstaller("t1"))
	r.must(r.approve("t1"))
	r.bootsAt(BootAgent)
	r.refused(Precondition, r.takeInstaller("t1"))
	r.refused(Conflict, r.start("t1"))
	r.refused(Conflict, ReportUp{PhoneToken: "token-t1"})

	r.must(report("boot-1", sda(), dataDisk()))
	r.at = r.at.Add(diskCheckLife)
	r.bootsAt(BootAgent)
	r.refused(Precondition, r.takeInstaller("t1"))
	r.must(report("boot-2", sda(), dataDisk()))
	r.bootsAt(BootOnce)
	r.must(r.takeInstaller("t1"))
	r.reloadSnapshot()
	r.wantStatus("t1", wire.StatusInstalling)
	r.bootsAt(BootLocal)
	r.refused(Conflict, r.takeInstaller("t1"))
	r.refused(Conflict, kickstartProfile("changed {{disk}}"))

	r.edit(MachineEdit{MachineID: "m1", Address: new("10.0.0.99/24"), Labels: map[string]string{"rack": "r8"}})
	text, err := r.kickstartOf("token-t1")
	for _, want := range []string{"--ip=10.0.0.50", "--gateway=10.0.0.254", "host web1 r7", installerKey + "\n", "wwn-0x5000000000000001"} {
		if err != nil || !strings.Contains(text, want) {
			t.Errorf("got error %v and answers without %q:\n%s", err, want, text)
		}
	}

	r.must(ReportUp{PhoneToken: "token-t1", Hostname: "localhost", IP: "10.0.0.50", HostKeys: []string{"ssh-ed25519 AAAA"}})
	r.wantStatus("t1", wire.StatusCompleted)
	m := r.machine("m1")
	if in := m.Installed; m.Name != "web1" || in.Profile != "ks" || in.CameUp.IsZero() || len(in.HostKeys) != 1 || m.LastBoot.CameUp == nil {
		t.Errorf("got machine %s with %+v", m.Name, in)
	}
	if _, err := r.kickstartOf("token-t1"); err == nil {
		t.Error("the answers are still served after the OS has reported")
	}
}

func TestAChangeAfterTheApprovalStopsAnInstaller(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*rig){
		"disk contents": func(r *rig) { r.must(report("boot-2", withDebian(sda()), dataDisk())) },
		"label":         func(r *rig) { r.edit(MachineEdit{MachineID: "m1", Labels: map[string]string{"rack": "r8"}}) },
		"address":       func(r *rig) { r.edit(MachineEdit{MachineID: "m1", Address: new("10.0.0.51/24")}) },
		"protection":    func(r *rig) { r.must(ProtectMachine{MachineID: "m1", Protected: true}) },
		"restore":       func(r *rig) { r.must(RaiseEpoch{Reason: "restored"}) },
		"cancel":        func(r *rig) { r.must(CancelBoot{MachineID: "m1"}) },
		"other UUID": func(r *rig) {
			take := r.takeInstaller("t1")
			take.UUIDs = []string{uuid2}
			_, _ = r.do(take) // it is refused, and raises an alarm
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newInstallerRig(t, boundKickstart)
			r.must(installerTask("t1"))
			r.must(r.approve("t1"), report("boot-1", sda(), dataDisk()))
			r.bootsAt(BootOnce)
			change(r)
			if _, err := r.do(r.takeInstaller("t1")); err == nil || r.s.BootAt(mac1, r.at).Action == BootOnce {
				t.Errorf("got error %v and boot %+v, want no installer", err, r.s.BootAt(mac1, r.at))
			}
		})
	}
}

func TestAnInstallerThatDoesNotReportFailsAndCanBeRepeated(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		end  func(*rig)
		want wire.Status
	}{
		"agent reports": {want: wire.StatusFailed, end: func(r *rig) {
			r.must(ask("agent"))
			r.bootsAt(BootAgent)
			r.must(report("boot-2", withDebian(sda()), dataDisk()))
		}},
		"timeout": {want: wire.StatusFailed, end: func(r *rig) {
			if early := r.s.LapsedBoots(r.at.Add(answerLife - time.Minute)); len(early) > 0 {
				r.t.Errorf("got %v before the timeout", early)
			}
			r.at = r.at.Add(answerLife + time.Second)
			r.must(r.s.LapsedBoots(r.at)[0])
		}},
		"cancel": {want: wire.StatusCancelled, end: func(r *rig) { r.must(CancelTask{TaskID: "t1"}) }},
	} {
		t.Run(name, func(t *testing.T) {
			r := newInstallerRig(t, boundKickstart)
			r.handOver(installerTask("t1"))
			c.end(r)
			r.wantStatus("t1", c.want)
			if _, err := r.kickstartOf("token-t1"); err == nil {
				t.Error("the answers are still served")
			}
			r.refused(Conflict, ReportUp{PhoneToken: "token-t1"})
			if saved, _ := r.s.InstalledWith(r.machine("m1")); saved.Profile != "ks" || r.machine("m1").Installed != nil {
				t.Errorf("got saved settings %v and %+v, want those of the task and no OS", saved, r.machine("m1").Installed)
			}
			first := r.takeInstaller("t1")
			r.must(RetryTask{TaskID: "t1", PhoneToken: "again"}, report("boot-3", withDebian(sda()), dataDisk()))
			r.must(r.approve("t1"), report("boot-3", withDebian(sda()), dataDisk()))
			r.refused(Conflict, first)
			r.must(r.takeInstaller("t1"), ReportUp{PhoneToken: "again"})
			r.wantStatus("t1", wire.StatusCompleted)
		})
	}
}

func TestALateReportOfAFailedInstallerChangesNothing(t *testing.T) {
	t.Parallel()
	for name, next := range map[string][]Body{
		"deleted": {DeleteTask{TaskID: "t1"}},
		"retried": {RetryTask{TaskID: "t1", PhoneToken: "again"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newInstallerRig(t, boundKickstart)
			r.handOver(installerTask("t1"))
			r.must(ask("agent"), report("boot-2", withDebian(sda()), dataDisk()))
			r.must(next...)
			r.refused(NotFound, ReportUp{PhoneToken: "token-t1", Hostname: "late"})
			if m := r.machine("m1"); m.LastBoot != nil || m.NextBoot != nil || m.Name == "late" {
				t.Errorf("got machine %s with boots %v and %v, want no trace of the installer", m.Name, m.LastBoot, m.NextBoot)
			}
		})
	}
}

func TestASilentTaskIsDeletedOnlyAfterItsInstaller(t *testing.T) {
	t.Parallel()
	r := newInstallerRig(t, strings.ReplaceAll(boundKickstart, "{{up}}", ""))
	r.handOver(installerTask("t1"))
	r.refused(Conflict, DeleteTask{TaskID: "t1"})
	r.must(report("boot-2", withDebian(sda()), dataDisk()))
	r.must(DeleteTask{TaskID: "t1"}, ReportUp{PhoneToken: "token-t1", Hostname: "web1"})
}

func TestAnIDConflictWithdrawsTheApprovalOfAnInstaller(t *testing.T) {
	t.Parallel()
	for _, isSameMachine := range []bool{true, false} {
		r := newInstallerRig(t, boundKickstart)
		r.must(installerTask("t1"))
		r.must(r.approve("t1"), report("boot-1", sda(), dataDisk()))
		r.bootsAt(BootOnce)
		if _, err := r.do(seen("m2", uuid2, "SER2", mac1)); ErrorCode(err) != Conflict {
			t.Fatalf("got %v, want an ID conflict", err)
		}
		r.wantStatus("t1", wire.StatusNeedsReview)
		r.refused(Conflict, r.approve("t1"))
		r.must(ResolveIDConflict{MachineID: "m1", Accept: isSameMachine})
		r.bootsAt(BootAgent)
		r.refused(Conflict, r.takeInstaller("t1"))
	}
}

func TestAProfileWithoutAReportEndsAtTheHandover(t *testing.T) {
	t.Parallel()
	r := newInstallerRig(t, strings.ReplaceAll(boundKickstart, "{{up}}", ""))
	r.must(installerTask("t0"))
	if err := r.s.CheckRolls(r.machine("m1"), r.task("t0")); err == nil {
		t.Error("it is accepted in a rollout")
	}
	r.must(CancelTask{TaskID: "t0"})
	r.handOver(installerTask("t1"))
	if got := r.task("t1"); got.Status != wire.StatusCompleted || !got.Silent || r.machine("m1").Installed != nil {
		t.Errorf("got task %+v and %+v, want a silent task and no installed OS", got, r.machine("m1").Installed)
	}
	if got := r.s.Evidence("m1"); len(got) != 1 || got[0].Result != ResultHandedOver {
		t.Errorf("got evidence %+v, want one handover", got)
	}
	if _, err := r.kickstartOf("token-t1"); err != nil {
		t.Errorf("the installer cannot get its answers: %v", err)
	}
	r.must(CancelBoot{MachineID: "m1"})
	r.bootsAt(BootLocal)
}

func TestAReinstallAfterAnInstallerTakesOnlyItsChosenDiskForTheOS(t *testing.T) {
	t.Parallel()
	unbound := strings.ReplaceAll(boundKickstart, "ignoredisk --only-use={{disk}}", "clearpart --all")
	namesDisk := unbound + "part / --ondisk={{disk}}\n"
	for answers, disks := range map[string]int{boundKickstart: 1, unbound: 2, namesDisk: 2} {
		r := newInstallerRig(t, answers)
		r.handOver(installerTask("t0"))
		r.must(ReportUp{PhoneToken: "token-t0"}, ask("rescue"), TakeBoot{MAC: mac1, ID: "b1"})

		b := r.anyContentsBatch(Settings{})
		if b.Confirm != disks {
			t.Fatalf("got %d disks, want %d", b.Confirm, disks)
		}
		plain := b
		plain.Plans = []BatchPlan{b.Plans[0]}
		plain.Plans[0].AnyContents = nil
		if _, err := r.do(plain); err == nil || !strings.Contains(err.Error(), "--any-contents") {
			t.Errorf("without any contents, got %v, want a refusal that names the flag", err)
		}
		r.must(b)
		want := []wire.DiskID{sda().ID()}
		if answers == unbound { // the installer has chosen one
			want = nil
		}
		wantSame(t, "OS disks", r.machine("m1").ForPlanner().ProfileDisks, want)
		r.must(report("boot-2", withDebian(sda()), dataDisk()))
		r.wantStatus("t1", wire.StatusApproved)
		r.must(r.takeInstaller("t1"))
	}
}

func TestAnInstallerOnSeveralDisksNeedsTheirNumber(t *testing.T) {
	t.Parallel()
	r := newInstallerRig(t, strings.ReplaceAll(boundKickstart, "ignoredisk --only-use={{disk}}", "clearpart --all"))
	r.must(installerTask("t0"))
	r.refused(Conflict, r.approve("t0"))
	r.must(r.approveErase("t0"))
}

func TestASettingThatCannotReachAnInstallerIsRefused(t *testing.T) {
	t.Parallel()
	const own = "ignoredisk --only-use={{disk}}\n{{static_address}}\n# {{keys}} {{gateway}}\n"
	static := func(f NetworkForm) Settings {
		f.Static = true
		return Settings{Network: &f}
	}
	keys := []string{installerKey}
	route := NetworkOptions{Routes: []FormRoute{{To: "10.2.0.0/16", Via: "10.0.0.253"}}}
	for i, c := range []struct {
		answers  string
		set      Settings
		hostname string
		want     string // empty if it is accepted
	}{
		{boundKickstart, Settings{SSHKeys: keys}, "", ""},
		{boundKickstart, Settings{}, "", "nobody could log in"},
		{boundKickstart + "rootpw --iscrypted $6$salt$" + strings.Repeat("a", 86), Settings{}, "", ""},
		{boundKickstart, Settings{SSHKeys: keys, UserData: "#cloud-config"}, "", "--without user-data"},
		{boundKickstart + "{{user_data}}", Settings{SSHKeys: keys, UserData: "#cloud-config"}, "", ""},
		{boundKickstart + "{{user_data}}", Settings{UserData: "## template: jinja\n#cloud-config\nfqdn: {{ lpmos.name }}"}, "", "machine variables"},
		{boundKickstart + "{{user_data}}", Settings{UserData: `{"ignition":{"version":"3.3.0"},"passwd":{"users":[{"name":"{{name}}"}]}}`}, "", "machine variables"},
		{boundKickstart, Settings{SSHKeys: keys, Mirror: true}, "", "--without mirror"},
		{boundKickstart, Settings{SSHKeys: keys, FastBoot: true}, "", "--without fast-boot"},
		{boundKickstart, Settings{SSHKeys: keys, KeepRoot: true}, "", "--without keep-root-size"},
		{boundKickstart, Settings{SSHKeys: keys, EraseOthers: wire.EraseQuick}, "", "--without erase-others"},
		{boundKickstart, Settings{SSHKeys: keys, Network: &NetworkForm{VLAN: 20}}, "", "--vlan 0"},
		{boundKickstart, Settings{SSHKeys: keys, Image: "debian-12"}, "", "not both"},
		{own, Settings{}, "", ""},
		{own, Settings{}, "web1", "--without names"},
		{own, Settings{SSHKeys: keys}, "", "--without ssh-keys"},
		{own + installerKey, Settings{SSHKeys: keys}, "", ""},
		{"{{disk}}", static(NetworkForm{}), "", "--static=false"},
		{own, static(NetworkForm{}), "", "--gateway ''"},
		{own + "{{gateway}}", static(NetworkForm{}), "", ""},
		{own + "{{gateway}} {{dns1}}", static(NetworkForm{DNS: []string{"10.0.0.2", "10.0.0.3"}}), "", "--dns none"},
		{own + "{{gateway}} {{dns}}", static(NetworkForm{DNS: []string{"10.0.0.2", "10.0.0.3"}}), "", ""},
		{own + "{{gateway}}", static(NetworkForm{Search: []string{"example.org"}}), "", "--search none"},
		{own + "{{gateway}}", static(NetworkForm{NetworkOptions: NetworkOptions{MTU: 9000}}), "", "--mtu none"},
		{own + "{{gateway}}", static(NetworkForm{NetworkOptions: route}), "", "--route none"},
		{"{{disk}} {{network:proxmox-fqdn}}", static(NetworkForm{}), "", "--static=false"},
		{own + "{{label:row}}", Settings{}, "", "label:row"},
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			r := newInstallerRig(t, c.answers)
			b := installerTask("t1")
			b.Spec = Spec{Settings: c.set, Hostname: c.hostname}
			b.Spec.Profile = "ks"
			got := ""
			if _, err := r.do(b); err != nil {
				got = err.Error()
			} else {
				got = r.task("t1").Problem
			}
			if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
				t.Errorf("got refusal %q, want %q", got, c.want)
			}
		})
	}
}

func TestAHolderCannotUseAnInstaller(t *testing.T) {
	t.Parallel()
	holder := Command{ActorRole: people.Holder}
	if err := CheckInstallerUse(installerTask("t1").Spec.Settings, holder); ErrorCode(err) != Forbidden {
		t.Errorf("got %v, want it forbidden", err)
	}
}

// Whatever happens, an installer starts at most once per approval, and only on disks that are as they were approved.
func TestNoSequenceStartsAnInstallerWithoutItsApproval(t *testing.T) {
	t.Parallel()
	started := 0
	rapid.Check(t, func(rt *rapid.T) {
		r := newInstallerRig(t, boundKickstart)
		r.must(installerTask("t1"))
		disks, taken := []wire.Disk{sda(), dataDisk()}, map[string]bool{}
		var approved wire.Contents
		for i := range 40 {
			task := r.task("t1")
			var b Body
			switch rapid.IntRange(0, 13).Draw(rt, "step") {
			case 0, 1, 2:
				b = r.approve("t1")
			case 3, 4, 5:
				b = report(fmt.Sprint("boot-", i), disks...)
			case 6, 7, 8:
				b = r.takeInstaller("t1")
			case 9:
				disks[0].Contents = wire.Contents{Table: "gpt", OS: fmt.Sprint("OS ", i)}
				b = report(fmt.Sprint("boot-", i), disks...)
			case 10:
				b = RetryTask{TaskID: "t1", PhoneToken: fmt.Sprint("token-", i)}
			case 11:
				b = CancelBoot{MachineID: "m1"}
			case 12:
				b = ProtectMachine{MachineID: "m1", Protected: rapid.Bool().Draw(rt, "protected")}
			default:
				r.at = r.at.Add(15 * time.Minute)
				b = LapseApproval{TaskID: "t1"}
			}
			before := r.machine("m1")
			_, err := r.do(b)
			checkInvariants(rt, r.s)
			if _, approves := b.(DecideTask); approves && err == nil {
				approved = task.Plan.Erase.Contents
			}
			if take, takes := b.(TakeBoot); takes && err == nil {
				isFresh := r.at.Sub(before.ReportedAt) <= diskCheckLife && before.ReportedAt.After(task.Approval.At)
				if taken[take.ID] || before.Protected || !isFresh || approved.OS != disks[0].Contents.OS {
					rt.Fatalf("run %s started on %+v after an approval of %+v", take.ID, disks[0].Contents, approved)
				}
				taken[take.ID] = true
				started++
			}
		}
	})
	if started == 0 {
		t.Error("no installer was started, so this has shown nothing")
	}
}
