package types

// BIOS is a machine's BIOS settings, as its BMC reports them now.
type BIOS struct {
	MachineID string        `json:"machine_id"`
	Name      string        `json:"name"`
	Model     string        `json:"model,omitempty"`
	InPOST    bool          `json:"in_post,omitempty" doc:"The BMC reports a POST in progress, so the values may be outdated"`
	Job       string        `json:"job,omitempty" doc:"State of the BMC's BIOS job: none, scheduled or running. Only with values_only, and if the BMC lists its tasks"`
	Settings  []BIOSSetting `json:"settings" doc:"Sorted by name"`
}

// The states of a BMC's BIOS job. It is empty if the BMC does not list its tasks.
const (
	BIOSJobNone      = "none"
	BIOSJobScheduled = "scheduled" // the next boot starts it
	BIOSJobRunning   = "running"   // it blocks a power-off
)

// BIOSSetting has the vendor's own name and values.
type BIOSSetting struct {
	Name        string   `json:"name"`
	Value       string   `json:"value" doc:"Current value as text. Secrets are shown as ***"`
	Pending     *string  `json:"pending,omitempty" doc:"Value that takes effect at the next POST"`
	Description string   `json:"description,omitempty"`
	Allowed     []string `json:"allowed,omitempty"`
	Range       string   `json:"range,omitempty" doc:"Limits of a number, such as 1 to 4094"`
	ReadOnly    bool     `json:"read_only,omitempty" doc:"Changing another setting may make it writable"`
	Secret      bool     `json:"secret,omitempty" doc:"It is a password or another secret, which LPMOS does not change"`
}

// The states of a BIOSChange.
const (
	BIOSUnchanged = "unchanged" // it already had the value
	BIOSPlanned   = "planned"   // a dry run would send it
	BIOSPending   = "pending"   // it waits for a POST
	BIOSApplied   = "applied"   // it was read back, and is no longer pending
	BIOSIgnored   = "ignored"   // the BMC accepted it, but reports it as neither current nor pending
	BIOSSent      = "sent"      // a one-time action is no longer pending, and its result cannot be read back
)

// StateOf says what has become of a change that was sent: BIOSApplied, BIOSPending, BIOSSent or BIOSIgnored.
func (b BIOS) StateOf(change BIOSChange) string {
	for _, s := range b.Settings {
		switch {
		case s.Name != change.Name:
		case s.Pending != nil && *s.Pending == change.New:
			return BIOSPending
		case s.Pending == nil && s.Value == change.New:
			return BIOSApplied
		case s.Pending == nil && change.OneTime:
			return BIOSSent
		}
	}
	return BIOSIgnored
}

// BIOSRequest changes a machine's BIOS settings. They take effect at the next boot.
type BIOSRequest struct {
	Settings    map[string]string `json:"settings" doc:"New values as text, by name; at most 100"`
	Old         map[string]string `json:"old,omitempty" doc:"The reviewed value of each setting that changes. Required unless dry_run is set. If one is outdated, nothing is sent"`
	SkipMissing bool              `json:"skip_missing,omitempty" doc:"Skip the settings that this machine does not have, as long as it has one of them"`
	DryRun      bool              `json:"dry_run,omitempty"`
	EraseData   bool              `json:"erase_data,omitempty" doc:"Allow a change that loses data according to the BMC's warning, although the machine may hold some"`

	Restart        bool `json:"restart,omitempty" doc:"Have the node reboot or power on the machine, as the review's power_action field says"`
	TimeoutSeconds int  `json:"timeout_seconds,omitempty" minimum:"0" maximum:"86400" doc:"With restart, how long the settings may take from the reboot. Defaults to 30 minutes"`
	ShownPower
}

// BIOSResult is the review or the result of a BIOSRequest.
type BIOSResult struct {
	MachineID string       `json:"machine_id"`
	Name      string       `json:"name"`
	Power     string       `json:"power,omitempty" doc:"Power state before the change: on or off"`
	InPOST    bool         `json:"in_post,omitempty" doc:"The BMC reports a POST in progress"`
	Job       string       `json:"job,omitempty" doc:"State of the BMC's BIOS job before the change: none, scheduled or running. Omitted if the BMC does not list its tasks"`
	Changes   []BIOSChange `json:"changes"`
	Warnings  []string     `json:"warnings,omitempty"`

	PowerAction string  `json:"power_action,omitempty" enum:"on,cycle" doc:"With restart, what the node does to apply the settings. Confirm on with power set to power_on, and cycle with power set to restart and shutdowns set to 1"`
	BMCJob      *BMCJob `json:"bmc_job,omitempty" doc:"The job that follows the settings. The machine's bmc_job field has its later states"`
}

// Request returns the request that carries out a review.
func (r BIOSResult) Request() BIOSRequest {
	request := BIOSRequest{Settings: map[string]string{}, Old: map[string]string{}}
	for _, c := range r.Changes {
		request.Settings[c.Name] = c.New
		request.Old[c.Name] = c.Old
	}
	return request
}

// Names lists the settings that are in a state.
func (r BIOSResult) Names(state string) (names []string) {
	for _, c := range r.Changes {
		if c.State == state {
			names = append(names, c.Name)
		}
	}
	return names
}

// BIOSChange is one setting of a BIOSResult.
type BIOSChange struct {
	Name  string `json:"name"`
	Old   string `json:"old"`
	New   string `json:"new"`
	State string `json:"state" doc:"unchanged, planned (dry run), pending (until the next boot), applied (read back), sent (a one-time action that is no longer pending) or ignored (accepted, but neither current nor pending)"`

	Replaces *string `json:"replaces,omitempty" doc:"Another value that was pending, and that this change replaces"`
	OneTime  bool    `json:"one_time,omitempty" doc:"The setting is an action, so the firmware does not keep its value"`
}

// BIOSComparison lists the settings or firmware versions that differ between machines of the same model.
type BIOSComparison struct {
	Models []BIOSModel   `json:"models"`
	Failed []BIOSFailure `json:"failed,omitempty" doc:"Machines whose settings could not be read"`
}

// BIOSModel is the machines of one model.
type BIOSModel struct {
	Model       string           `json:"model"`
	Machines    []string         `json:"machines"`
	Differences []BIOSDifference `json:"differences" doc:"One entry for each value of each setting that differs"`
}

// BIOSDifference is a value that only some machines of a model have.
type BIOSDifference struct {
	Name     string   `json:"name"`
	Value    string   `json:"value"`
	Pending  *string  `json:"pending,omitempty"`
	Missing  bool     `json:"missing,omitempty" doc:"These machines do not have the setting"`
	Machines []string `json:"machines"`
}

// BIOSFailure says why a machine was not compared.
type BIOSFailure struct {
	Name    string `json:"name"`
	Problem string `json:"problem"`
}
