package appliance

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestOnlyRootReadsARecoveryKeyAtADisconnectedNode(t *testing.T) {
	inBranchOffice(t, func(t *testing.T, o *branchOffice) {
		const key = "cbde fghi jkln rtuv vutr nlkj ihgf edbc"
		image := consensustest.Image()
		image.Image.Facts = &wire.ImageFacts{Table: "gpt", Partitions: []wire.Partition{
			{Number: 1, StartBytes: 2 * wire.HeaderBytes, SizeBytes: 1 << 30},
			{Number: 2, StartBytes: wire.HeaderBytes, SizeBytes: wire.HeaderBytes, Label: wire.HeaderLabel}}}
		o.do(image)
		m := o.stored(1)
		inventory := *m.Inventory
		inventory.Version = wire.InventoryVersion
		o.do(fleet.ReportMachine{BootID: m.BootID, SessionHash: m.SessionHash, MAC: m.AgentMAC, Inventory: inventory})
		spec := fleet.SpecOf(fleet.Settings{Image: image.Image.Name})
		task := o.do(fleet.CreateTask{ID: "t-1", TargetMAC: m.AgentMAC, Spec: spec}).(*fleet.Task)
		o.do(fleet.DecideTask{TaskID: task.ID, Approved: true, PlanHash: task.PlanHash})
		o.do(fleet.StartInstall{TaskID: task.ID, Generation: 1, PlanHash: task.PlanHash, SessionHash: m.SessionHash})
		o.do(fleet.PutRecoveryKey{TaskID: task.ID, Generation: 1, SessionHash: m.SessionHash,
			Sealed: o.secret.Seal(fleet.RecoveryKeyPurpose(m.ID, task.ID, 1), []byte(key))})

		// The leader is elsewhere.
		route := "POST " + machinePath(1) + "/recovery-keys"
		created := o.ask(asRoot, "POST /tokens", `{"name": "ci", "role": "admin"}`, 201)
		token := credential(decoded[types.CreatedAPIToken](o, created).Key)
		o.ask(token, route, "", 200, key)
		o.Until("the read is recorded", func() bool { return len(o.records("cluster.recovery_key_read")) == 1 })

		o.cut()
		o.ask(token, route, "", 503)
		o.ask(o.byPassword(), route, "", 403)
		o.ask(asRoot, route, "", 200, key)
		o.restartBranch()
		o.heal()
		o.Until("the emergency read is recorded", func() bool { return len(o.records("emergency.recovery_key")) == 1 })
	})
}
