package power

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// EnableIPMI enables IPMI over LAN through Redfish, with the checks that apply to the machine's power. It reports
// whether anything had to change, and works on any node.
func (c *Controller) EnableIPMI(ctx context.Context, machineID string) (changed bool, err error) {
	j := &job{Controller: c}
	c.Cluster.View(func(s *fleet.State) { j.m = s.Machine(machineID) })
	if j.m == nil || !j.m.HasBMC() {
		return false, types.NewProblem(http.StatusConflict, "the machine has no BMC address; set one with lpmos machine bmc, or add --create-account")
	}
	changed, err = j.enableIPMI(ctx)
	if e, ok := errors.AsType[*bmc.Error](j.nameNode(err)); ok {
		return false, types.NewProblem(http.StatusConflict, strings.TrimSpace(e.Text+". "+e.Hint))
	}
	return changed, err
}

func (j *job) enableIPMI(ctx context.Context) (bool, error) {
	defer j.disconnect()
	err := j.connect(ctx)
	if bmc.KindOf(err) == bmc.KindPassword {
		j.record(ctx, err) // so that the password is not tried again
	}
	if err != nil {
		return false, err
	}
	changed, err := bmc.EnableIPMI(ctx, j.driver, func() error {
		return j.AuditSetup(ctx, fleet.BeginBMCSetup{MachineID: j.m.ID, EnableIPMI: true})
	})
	if changed {
		j.refusals.Delete(j.m.ID)
	}
	return changed, err
}

// AuditSetup records a change to a BMC's own settings. The change must not be sent after an error.
func (c *Controller) AuditSetup(ctx context.Context, setup fleet.BeginBMCSetup) error {
	if _, err := c.Cluster.Propose(ctx, setup); err != nil {
		return &bmc.Error{Kind: bmc.KindRefused, Text: "the change was not sent because it could not be audited: " + err.Error()}
	}
	return nil
}
