package fleet

import (
	"fmt"
	"time"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/agent/wire"
)

// anyBody draws a command, using few enough names that they collide.
func anyBody(t *rapid.T, r *rig) Body {
	if rapid.IntRange(0, 2).Draw(t, "about a rack") == 0 {
		return anyRackBody(t, r)
	}
	if r.s.level >= LevelConsent && rapid.IntRange(0, 2).Draw(t, "about an erase") == 0 {
		return anyEraseBody(t, r)
	}
	fresh := fmt.Sprintf("%04d", r.index)
	macs := []string{mac1, mac2, "52:54:00:00:00:03"}
	task := rapid.SampledFrom(append([]string{"none"}, keysOf(r.s.Tasks(), func(t *Task) string { return t.ID })...)).Draw(t, "task")
	machine := rapid.SampledFrom(append([]string{"none"}, keysOf(r.s.Machines(), func(m *Machine) string { return m.ID })...)).Draw(t, "machine")
	if rapid.IntRange(0, 29).Draw(t, "about storage") == 29 {
		return anyStorageBody(t, r, machine)
	}
	if r.s.level >= LevelHistory && rapid.IntRange(0, 29).Draw(t, "about RAID") == 29 {
		return anyRAIDBody(t, r, machine)
	}
	if rapid.IntRange(0, 29).Draw(t, "about a fast boot") == 29 {
		return anyFastBootBody(t, r, machine)
	}
	if rapid.IntRange(0, 29).Draw(t, "about a site") == 29 {
		return anySiteBody(t)
	}
	if r.s.level >= LevelPlans && rapid.IntRange(0, 9).Draw(t, "about day two") == 9 {
		return anyDayTwoBody(t, r, machine)
	}
	session, generation, hash := "nobody", uint64(0), "x"
	if tk := r.s.Task(task); tk != nil {
		generation, hash = tk.Generation, tk.PlanHash
		if m := r.s.Machine(tk.MachineID); m != nil {
			session = m.SessionHash
		}
	}
	if rapid.IntRange(0, 9).Draw(t, "stale") == 0 {
		generation, hash = generation+1, "stale"
	}
	switch rapid.IntRange(0, 38).Draw(t, "kind") {
	case 0:
		if rapid.IntRange(0, 3).Draw(t, "level") == 0 {
			return RaiseLevel{Level: rapid.IntRange(1, Level).Draw(t, "to")}
		}
		node := rapid.SampledFrom([]string{"", "n1", "n2"}).Draw(t, "node")
		if rapid.IntRange(0, 3).Draw(t, "seat") == 0 {
			return SeatNode{ID: node, StandsBy: rapid.Bool().Draw(t, "stands by"), By: "ann"}
		}
		if r.s.level < LevelHosts {
			return PutNode{Node{ID: node, Level: r.s.level}}
		}
		if rapid.IntRange(0, 3).Draw(t, "subnets") == 0 {
			return NoteSubnets{NodeID: node, Subnets: []string{"10.0.9.1/24"}}
		}
		const subnet = "10.0.0.0/24"
		switch rapid.IntRange(0, 5).Draw(t, "network") {
		case 0:
			return LeavePool{NodeID: node, Network: subnet}
		case 1, 2:
			return SetNetwork{Network: oneOf(t, "subnet", subnet, "10.0.0.0/25"), Via: oneOf(t, "via", nil, []string{"10.1.0.0/24"}),
				Values: oneOf(t, "values", nil, map[string]string{"dns": ""})}
		}
		if rapid.Bool().Draw(t, "sharing") {
			return NoteSharing{NodeID: node, Subnet: subnet, OtherID: "n1", OtherSubnet: subnet, Sharing: oneOf(t, "how", SharingSame, SharingSeparate)}
		}
		return PutNode{Node{ID: node, Level: r.s.level, Networks: oneOf(t, "networks", nil, []string{subnet}),
			Networks6: oneOf(t, "IPv6 networks", nil, []string{}, []string{"2001:db8:1::/64"}),
			BootURLs:  oneOf(t, "boot URLs", nil, []string{"http://[2001:db8:1::1]:80"}, []string{"http://10.0.0.250:80"})}}
	case 1:
		b := debian()
		facts := wire.ImageFacts{Table: "gpt", Root: 1, Partitions: []wire.Partition{{Number: 1, StartBytes: 1 << 20, SizeBytes: gb}}}
		if rapid.Bool().Draw(t, "newer facts") {
			facts.Version, facts.Config = wire.FactsVersion, wire.ConfigNone
			facts.Network = oneOf(t, "network facts", nil, imageNetwork())
		}
		if rapid.Bool().Draw(t, "describe") {
			return DescribeImage{Name: b.Image.Name, Digest: b.Image.Digest, Facts: facts}
		}
		if rapid.Bool().Draw(t, "facts") {
			b.Image.Facts = &facts
		}
		b.Image.Checksum = oneOf(t, "checksum", "", b.Image.Digest)
		b.Image.SizeBytes = rapid.Uint64Range(0, 200*gb).Draw(t, "size")
		return b
	case 2:
		return DeleteImage{Name: "debian-12"}
	case 3, 4:
		mac := rapid.SampledFrom(macs).Draw(t, "mac")
		mine := []string{mac}
		if rapid.Bool().Draw(t, "two cards") {
			mine = append(mine, rapid.SampledFrom(macs).Draw(t, "mac 2"))
		}
		uuid := rapid.SampledFrom([]string{"", uuid1, uuid2}).Draw(t, "uuid")
		serial := rapid.SampledFrom([]string{"", "A", "B"}).Draw(t, "serial")
		disks := []wire.Disk{disk(rapid.SampledFrom([]string{"D1", "D2"}).Draw(t, "disk"), 50)}
		session, claim := "s"+fresh, ""
		if rapid.Bool().Draw(t, "with a code") {
			session, claim = rapid.SampledFrom([]string{"k1", "k2"}).Draw(t, "key"), rapid.SampledFrom([]string{"c1", "c2"}).Draw(t, "code")
		}
		return ReportMachine{Claim: claim, ClaimMAC: rapid.SampledFrom(macs).Draw(t, "claim's mac"), ClaimExpires: r.at.Add(time.Duration(rapid.IntRange(-1, 9).Draw(t, "lasts")) * time.Second), Renew: rapid.IntRange(0, 9).Draw(t, "renews") == 0,
			NewID: "m" + fresh, MAC: mac, IP: rapid.SampledFrom([]string{"", "10.0.0.1", "10.0.0.2", "2001:db8:9:0:5054:ff:fe00:3"}).Draw(t, "ip"),
			DualStack: rapid.Bool().Draw(t, "dual stack"),
			BootID:    rapid.SampledFrom([]string{"b1", "b2"}).Draw(t, "boot"), SessionHash: session, Inventory: inventory(uuid, serial, mine, disks...)}
	case 5:
		if rapid.Bool().Draw(t, "displaced") {
			return NoteDisplaced{SessionHash: rapid.SampledFrom([]string{"", "k1", "k2"}).Draw(t, "session")}
		}
		if rapid.Bool().Draw(t, "leave") {
			return LeaveAgent{SessionHash: rapid.SampledFrom([]string{"", "s1", "s2", "s3"}).Draw(t, "session")}
		}
		return ServeBoot{MAC: rapid.SampledFrom(macs).Draw(t, "mac")}
	case 6:
		b := create("t" + fresh)
		b.Restart = rapid.Bool().Draw(t, "restart")
		b.TargetMAC = rapid.SampledFrom(macs).Draw(t, "mac")
		if r.s.level >= LevelHistory && r.s.Profile("d-i") != nil && rapid.Bool().Draw(t, "installer") {
			b.Spec = Spec{Settings: Settings{Profile: "d-i"}, Hostname: "web1"}
			b.InAdvance = rapid.Bool().Draw(t, "in advance")
		}
		if rapid.Bool().Draw(t, "at once") {
			b.Approve = &Decision{PlanHash: hash, By: "ann"}
		}
		return b
	case 7:
		return DecideTask{TaskID: task, Restart: rapid.Bool().Draw(t, "restart"), Approved: rapid.IntRange(0, 3).Draw(t, "yes") > 0, PlanHash: hash,
			By: rapid.SampledFrom([]string{"ann", "ann", "bob"}).Draw(t, "by")}
	case 8:
		return StartInstall{TaskID: task, Generation: generation, PlanHash: hash, SessionHash: session}
	case 9:
		stage := rapid.SampledFrom(wire.Stages).Draw(t, "stage")
		from, to, _ := stage.Span()
		return Advance{[]AdvanceItem{{TaskID: task, Generation: generation, Progress: wire.Progress{Stage: stage,
			Percentage: rapid.Float64Range(from, to).Draw(t, "percentage")}}}}
	case 10:
		b := FinishInstall{TaskID: task, Generation: generation, SessionHash: session}
		if rapid.Bool().Draw(t, "failed") {
			b.Error = &wire.TaskError{Code: rapid.SampledFrom([]string{wire.CodeInternal, wire.CodePlanMismatch}).Draw(t, "code")}
			if b.Error.Code == wire.CodeInternal {
				b.Error.Failing, b.Error.Trace = []wire.DiskID{sda().ID()}, []string{"sda: flush: errno 5"}
			}
		}
		return b
	case 11:
		if tk := r.s.Task(task); tk != nil {
			return anyFirstBootBody(t, r, tk)
		}
		return ReportUp{}
	case 12:
		return CancelTask{TaskID: task, By: "ann", SpareWriting: rapid.Bool().Draw(t, "spare writing")}
	case 13:
		return RetryTask{TaskID: task, Restart: rapid.Bool().Draw(t, "restart"), By: "ann", PhoneToken: "token-" + fresh}
	case 14:
		return ResolveIDConflict{MachineID: machine, NewID: "m" + fresh, Accept: rapid.Bool().Draw(t, "accept")}
	case 15:
		if rapid.Bool().Draw(t, "what") {
			return DeleteTask{TaskID: task}
		}
		if rapid.Bool().Draw(t, "replace") {
			return anyReplacement(t, r, machine)
		}
		return DeleteMachine{MachineID: machine}
	case 16, 17, 18, 19, 20:
		return anyClusterBody(t, r)
	case 21, 22:
		return anyGuardBody(t, task, machine)
	case 34, 35, 36, 37, 38:
		return anyPowerBody(t, r, machine)
	case 23, 24, 25:
		return anyBootBody(t, r, machine, fresh)
	default:
		return anyPersonBody(t, r)
	}
}

// anyGuardBody is anyBody for the guards between approval and disk.
func anyGuardBody(t *rapid.T, task, machine string) Body {
	switch rapid.IntRange(0, 6).Draw(t, "guard kind") {
	case 6:
		return AssignAddress{MachineID: machine, MAC: rapid.SampledFrom([]string{"", mac1, mac2}).Draw(t, "card"), By: "ann",
			Address: rapid.SampledFrom([]string{"", "10.0.0.200", "10.0.0.201", "10.0.0.201", "10.0.0.1", "10.0.0.255", "10.9.0.1"}).Draw(t, "address")}
	case 0:
		return ProtectMachine{MachineID: machine, Protected: rapid.Bool().Draw(t, "protected"), By: "ann"}
	case 1:
		return LapseApproval{TaskID: task}
	case 2:
		if rapid.Bool().Draw(t, "firmware's") {
			return PutFirmwareKey{ClusterID: "a", Cert: []byte{1}, Sealed: []byte{2}}
		}
		return PutGrantKey{ClusterID: rapid.SampledFrom([]string{"", "a", "b"}).Draw(t, "cluster"), Cert: []byte{1}, Sealed: []byte{2}}
	case 3:
		if rapid.Bool().Draw(t, "machine's") {
			return ReleaseHold{MachineID: machine, By: "ann"}
		}
		return ReleaseHold{TaskID: task, By: "ann"}
	case 4:
		return ServeBoot{MAC: mac1} // often enough for a hold
	default:
		return PutPolicy{ApprovalCap: rapid.IntRange(0, 3).Draw(t, "cap"), ApprovalWindow: time.Minute,
			ApprovalLife:   rapid.SampledFrom([]time.Duration{0, time.Second, minApprovalLife, maxApprovalLife}).Draw(t, "life"),
			SecondApprover: rapid.SampledFrom([]string{SecondOverCap, SecondAlways, SecondNever}).Draw(t, "second"), By: "ann"}
	}
}

// anyBootBody is anyBody for profile boots.
func anyBootBody(t *rapid.T, r *rig, machine, fresh string) Body {
	wish, m := "none", r.s.Machine(machine)
	if m != nil && m.NextBoot != nil {
		wish = m.NextBoot.ID
	}
	switch rapid.IntRange(0, 8).Draw(t, "boot kind") {
	case 7:
		return SetEveryBoot{MachineID: machine, Profile: rapid.SampledFrom([]string{"rescue", "d-i"}).Draw(t, "profile"), Token: "every-" + fresh}
	case 8:
		return EndEveryBoot{MachineID: machine}
	case 0:
		b := installer()
		b.Profile.Text = rapid.SampledFrom([]string{"", "another"}).Draw(t, "text")
		if rapid.IntRange(0, 3).Draw(t, "describes") == 3 {
			return DescribeProfile{Name: b.Profile.Name, Digest: b.Profile.sum(), Arch: oneOf(t, "arch", "amd64", "arm64")}
		}
		return b
	case 1:
		return DeleteProfile{Name: "d-i"}
	case 2:
		return CancelBoot{MachineID: machine, By: "ann"}
	case 3:
		return LapseBoot{MachineID: machine, ID: wish}
	case 4:
		if m != nil && r.s.OpenTask(m).hasOpenInstaller() {
			wish = r.s.OpenTask(m).runID()
		}
		return TakeBoot{MAC: rapid.SampledFrom([]string{mac1, mac2}).Draw(t, "mac"), ID: wish,
			UUIDs: rapid.SampledFrom([][]string{nil, {uuid1}, {uuid2}}).Draw(t, "firmware's uuid")}
	case 5:
		if m != nil && m.LastBoot != nil {
			return ReportUp{PhoneToken: m.LastBoot.Token, Hostname: "up" + fresh}
		}
	}
	b := AskBoot{ID: "b" + fresh, Restart: rapid.Bool().Draw(t, "restart"), MachineID: machine, Profile: rapid.SampledFrom([]string{"rescue", "d-i"}).Draw(t, "profile"), Token: "boot-" + fresh,
		By: rapid.SampledFrom([]string{"ann", "ann", "bob"}).Draw(t, "by")}
	if p := r.s.Profile(b.Profile); p != nil && p.Erases && m != nil {
		if plan, err := r.s.BootPlan(m, p, &NextBoot{}); err == nil {
			b.Approve = &Decision{PlanHash: plan.Hash(), ConfirmSerial: Confirm(&plan)}
		}
	}
	return b
}

// anyClusterBody is anyBody for nodes' cluster commands.
func anyClusterBody(t *rapid.T, r *rig) Body {
	node := rapid.SampledFrom([]string{"n1", "n2", "n3"}).Draw(t, "node")
	id := rapid.SampledFrom([]string{"", "a", "b"}).Draw(t, "id")
	places := rapid.SliceOfN(rapid.IntRange(0, 7), 0, 4).Draw(t, "places")
	switch rapid.IntRange(0, 9).Draw(t, "cluster kind") {
	case 0:
		return PutCluster{Cluster{ID: id}}
	case 1:
		return RaiseEpoch{Reason: "fire", By: "ann", NewIdentity: rapid.Bool().Draw(t, "new identity")}
	case 2:
		return CreateToken{ID: id, SecretHash: "h", ExpiresAt: r.at.Add(time.Duration(rapid.IntRange(0, 9).Draw(t, "lasts")) * time.Second)}
	case 3:
		return RedeemToken{ID: id, SecretHash: rapid.SampledFrom([]string{"h", "h", "x"}).Draw(t, "secret"), NodeID: node}
	case 4:
		return RemoveNode{ID: node, By: "ann", Gone: rapid.Bool().Draw(t, "gone")}
	case 5:
		return NoteLeader{NodeID: node, Term: rapid.Uint64Range(0, 9).Draw(t, "term")}
	case 6:
		return YieldPool{NodeID: node, Network: lan, Blocks: places}
	case 7:
		return TakePool{NodeID: node, Network: lan, Blocks: places}
	default:
		first := rapid.IntRange(0, 9).Draw(t, "first")
		return claim(node, fmt.Sprint(first), fmt.Sprint(rapid.IntRange(first, 12).Draw(t, "last")))
	}
}

func keysOf[T any](values []T, key func(T) string) (out []string) {
	for _, v := range values {
		out = append(out, key(v))
	}
	return out
}
