package types

import "github.com/lpmos/lpmos/consensus/fleet"

// Effect is what an action does to a machine's power and disks.
type Effect struct {
	Power   string           `json:"power" enum:"none,power_on,restart,power_off"`
	Install *ApprovedInstall `json:"install,omitempty" doc:"Approved install or erase that will run when the machine boots"`
	// Unverified is a warning, and no part of what a request has to repeat.
	Unverified string `json:"unverified,omitempty" doc:"Warning that the BMC is not verified as belonging to this machine, so the shutdown could affect a different machine"`
	// RunsNothing is no part of that either.
	RunsNothing bool `json:"runs_nothing,omitempty" doc:"Whether the machine is safe to power off because its disks are erased and it is either off or running only the idle agent"`
	// Protected is a warning, too.
	Protected bool `json:"protected,omitempty" doc:"Whether the power action applies to a protected machine"`
}

const EffectPowerOff = "power_off"

// ShutsDown reports whether a running machine would lose its power. e may be nil.
func (e *Effect) ShutsDown() bool {
	return e != nil && (e.Power == string(fleet.ChangeRestart) || e.Power == EffectPowerOff)
}

// Boots reports whether the machine is powered on or rebooted. e may be nil.
func (e *Effect) Boots() bool {
	return e != nil && (e.Power == string(fleet.ChangeRestart) || e.Power == string(fleet.ChangePowerOn))
}

// IsUnverified reports whether the shutdown could reach another machine. e may be nil.
func (e *Effect) IsUnverified() bool { return e != nil && e.Unverified != "" }

// ErasedPlan is what a power request gives as erases. e may be nil.
func (e *Effect) ErasedPlan() *string {
	if e == nil || e.Install == nil {
		return new("")
	}
	return new(e.Install.PlanHash)
}
