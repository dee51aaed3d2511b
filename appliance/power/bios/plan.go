package bios

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// plan is a request that has been checked against the machine's settings.
type plan struct {
	types.BIOSResult
	values map[string]any // to send
	jobID  string         // if it has made a job
}

func (p *plan) isNoOp() bool { return len(p.Names(types.BIOSUnchanged)) == len(p.Changes) }

func (f firmware) plan(r types.BIOSRequest) (*plan, error) {
	m := f.machine
	p := &plan{BIOSResult: types.BIOSResult{MachineID: m.ID, Name: m.Name, InPOST: f.InPOST, Job: string(f.job)}, values: map[string]any{}}
	for _, name := range slices.Sorted(maps.Keys(r.Settings)) {
		_, exists := f.Current[name]
		if !exists && r.SkipMissing {
			continue
		}
		if !exists {
			return nil, refuse(m, http.StatusBadRequest, "the BIOS has no setting %.100q; %s", name, f.suggest(name))
		}
		own, isOwn := f.ownPending()[name]
		acceptsLoss := r.EraseData || (isOwn && strings.EqualFold(own, r.Settings[name]))
		if err := f.addChange(p, name, r.Settings[name], acceptsLoss); err != nil {
			return nil, err
		}
	}
	if len(p.Changes) == 0 {
		return nil, refuse(m, http.StatusConflict, "the BIOS has none of these settings; list its settings with lpmos machine bios %s", m.Name)
	}
	if p.isNoOp() {
		return p, nil
	}
	if !f.Writable {
		return nil, refuse(m, http.StatusConflict, "the BMC has no settings resource for BIOS changes; use the BIOS setup on the console")
	}
	if err := f.addOwnPending(p); err != nil {
		return nil, err
	}
	mayEndFirst := r.DryRun && f.job == bmc.JobRunning // the job is applying the other changes
	if others := f.otherPending(p); len(others) > 0 && !mayEndFirst {
		return nil, refuse(m, http.StatusConflict, "other BIOS changes are pending, and the next boot would apply them too: %s; "+
			"add them to your change, with their current values if you want to undo them", plain.Cut(strings.Join(others, ", ")))
	}
	for _, c := range p.Changes {
		old, reviewed := r.Old[c.Name]
		switch {
		case r.DryRun || c.State != types.BIOSPlanned:
		case !reviewed:
			return nil, refuse(m, http.StatusPreconditionRequired, "confirm the current value of %s in the field old; a dry run returns it", c.Name)
		case old != c.Old:
			return nil, refuse(m, http.StatusPreconditionFailed, "%s has changed to %q since the review; nothing was sent, so review it again", c.Name, c.Old)
		}
	}
	p.Warnings = f.warnings(p)
	return p, nil
}

// ownPending returns the pending values that the machine's last job has staged. Any loss was accepted then.
func (f firmware) ownPending() map[string]string {
	last := f.machine.BMCJob
	if last == nil || last.BIOS == nil {
		return nil
	}
	own := map[string]string{}
	for _, item := range last.BIOS.Items {
		value, isPending := f.Pending[item.Name]
		isUnsettled := item.State == types.BIOSPending || (last.IsOpen() && item.State == types.BIOSPlanned)
		if isPending && isUnsettled && bmc.BIOSText(value) == item.New {
			own[item.Name] = item.New
		}
	}
	return own
}

func lossRefusal(m *fleet.Machine, name, warning string) error {
	reason := fmt.Sprintf("machine %s: the machine may hold data, and its BMC warns about %s: %q", m.Name, name, plain.Cut(warning))
	p := types.NewProblem(http.StatusConflict, reason+"; to accept the loss, repeat the change with lpmos machine bios --erase-data")
	p.Kind, p.Reason = types.ErrorBIOSLosesData, reason
	return p
}

// addOwnPending adds those that the plan does not change. The next boot applies them too, so the new job has to
// follow them.
func (f firmware) addOwnPending(p *plan) error {
	own, wanted := f.ownPending(), p.Request().Settings
	for _, name := range slices.Sorted(maps.Keys(own)) {
		if _, isWanted := wanted[name]; isWanted {
			continue
		}
		if err := f.addChange(p, name, own[name], true); err != nil {
			return err
		}
	}
	return nil
}

func (f firmware) addChange(p *plan, name, text string, acceptsLoss bool) error {
	m := f.machine
	if f.setsSecret(name, text) {
		return refuse(m, http.StatusBadRequest, "LPMOS does not change passwords or other secrets, such as %s; use the BIOS setup", name)
	}
	value, err := parseValue(text, f.Current[name], f.registry[name])
	if err != nil {
		return refuse(m, http.StatusBadRequest, "invalid value for %s: %v", name, err)
	}
	c := types.BIOSChange{Name: name, Old: f.masked(name, f.Current[name]), New: bmc.BIOSText(value)}
	c.OneTime = f.IsAction(name) || f.registry[name].WriteOnly
	pending, isPending := f.Pending[name]
	if text := f.masked(name, pending); isPending && text != c.New {
		c.Replaces = &text
	}
	switch {
	case c.Old == c.New && !isPending:
		c.State = types.BIOSUnchanged
	case isDestructive(name, c.New):
		return refuse(m, http.StatusBadRequest, "LPMOS does not change %s, because that can destroy data, keys or other settings; use the BIOS setup", name)
	case c.Old != c.New && concernsTPM(name+" "+f.registry[name].DisplayName) && isEncrypted(m):
		return refuse(m, http.StatusConflict, "%s affects the TPM, which could lock the machine's encrypted disks; "+
			"make sure that you have the recovery key, and use the BIOS setup", name)
	case c.Old != c.New && !acceptsLoss && warnsOfLostData(f.registry[name].WarningText) && mayHoldData(m):
		return lossRefusal(m, name, f.registry[name].WarningText)
	case isPending && !f.replacesPending(c) && !f.mayLackJob():
		c.State = types.BIOSPending
	default:
		c.State = types.BIOSPlanned
		p.values[name] = value
	}
	p.Changes = append(p.Changes, c)
	return nil
}

func (f firmware) replacesPending(c types.BIOSChange) bool {
	pending, isPending := f.Pending[c.Name]
	return isPending && bmc.BIOSText(pending) != c.New
}

// mayLackJob reports whether a boot may leave the pending values pending. Sending them again creates their job.
func (f firmware) mayLackJob() bool {
	return f.IsIDRAC && f.job != bmc.JobScheduled && f.job != bmc.JobRunning
}

// otherPending lists the pending values that the plan does not ask for. A BMC does not say who has sent them.
func (f firmware) otherPending(p *plan) (others []string) {
	wanted := p.Request().Settings
	for _, name := range slices.Sorted(maps.Keys(f.Pending)) {
		_, isWanted := wanted[name]
		isStaleCopy := f.ListsAll && f.registry[name].ReadOnly // such as a link status
		if !isWanted && !isStaleCopy {
			others = append(others, name+"="+f.masked(name, f.Pending[name]))
		}
	}
	return others
}

func (f firmware) warnings(p *plan) (all []string) {
	m := f.machine
	if hasData(m) {
		all = append(all, "the machine has an OS or data, and a wrong setting can make it unbootable or lock encrypted disks")
	}
	if a := m.Allocation(); a != nil {
		all = append(all, "the machine is allocated to "+a.Holder.String())
	}
	if m.OutOfService != "" {
		all = append(all, "the machine is out of service: "+m.OutOfService)
	}
	if f.job == bmc.JobRunning {
		all = append(all, "a BIOS job is running, and has to finish before any further change or reboot")
	}
	for _, c := range p.Changes {
		if f.replacesPending(c) {
			all = append(all, fmt.Sprintf("this replaces the pending value %q of %s", f.masked(c.Name, f.Pending[c.Name]), c.Name))
		}
		if warning := f.registry[c.Name].WarningText; warning != "" && c.Old != c.New {
			all = append(all, "the BMC warns about "+c.Name+": "+strings.TrimSuffix(plain.Cut(warning), "."))
		}
		if c.OneTime && c.State == types.BIOSPlanned {
			all = append(all, c.Name+" is a one-time action that cannot be read back, so every run sends it again")
		}
	}
	for _, name := range p.Names(types.BIOSPlanned) {
		a, described := f.registry[name]
		if !described {
			all = append(all, "the value of "+name+" was not checked, because the BMC returned no description of that setting")
		}
		if a.ReadOnly && len(p.values) == 1 { // otherwise, another of the changes may unlock it
			all = append(all, name+" is marked read-only; you may have to enable another setting with it")
		}
	}
	return all
}

// suggest helps with letter case, and with Supermicro's suffixes.
func (f firmware) suggest(name string) string {
	var similar []string
	for _, other := range slices.Sorted(maps.Keys(f.Current)) {
		if strings.Contains(strings.ToLower(other), strings.ToLower(name)) {
			similar = append(similar, other)
		}
	}
	if len(similar) == 0 || len(similar) > 5 {
		return "list its settings with lpmos machine bios " + f.machine.Name
	}
	return "did you mean " + strings.Join(similar, " or ") + "?"
}

// parseValue returns the text in the BMC's spelling and JSON type.
func parseValue(text string, current any, a bmc.BIOSAttribute) (any, error) {
	if text == bmc.BIOSText(current) {
		return current, nil // even if the registry does not allow it
	}
	if len(text) > plain.MaxSentence || strings.ContainsFunc(text, unicode.IsControl) {
		return nil, fmt.Errorf("use one line of at most %d bytes", plain.MaxSentence)
	}
	if len(a.Allowed) > 0 && !slices.Contains(a.Allowed, text) {
		i := slices.IndexFunc(a.Allowed, func(allowed string) bool {
			return slices.EqualFunc(strings.Fields(allowed), strings.Fields(text), strings.EqualFold)
		})
		if i < 0 {
			return nil, errors.New("choose from " + strings.Join(a.Allowed, " | "))
		}
		text = a.Allowed[i]
	}
	kind := a.Type
	switch current.(type) {
	case bool:
		kind = "Boolean"
	case json.Number:
		kind = "Integer"
	case string:
		kind = "String"
	}
	switch {
	case kind == "Boolean":
		value, err := strconv.ParseBool(text)
		if err != nil {
			return nil, errors.New("use true or false")
		}
		return value, nil
	case kind == "Integer":
		return parseInteger(text, a)
	case a.MaxLength > 0 && utf8.RuneCountInString(text) > a.MaxLength:
		return nil, fmt.Errorf("use at most %d characters", a.MaxLength)
	}
	return text, nil
}

// parseInteger takes any size, because some settings are unsigned 64-bit masks.
func parseInteger(text string, a bmc.BIOSAttribute) (any, error) {
	number, ok := new(big.Int).SetString(text, 10)
	if !ok {
		return nil, errors.New("use a whole number")
	}
	size, _ := number.Float64()
	if rangeOf(a) != "" && (size < *a.LowerBound || size > *a.UpperBound) {
		return nil, errors.New("use a number from " + rangeOf(a))
	}
	return json.Number(number.String()), nil
}

func rangeOf(a bmc.BIOSAttribute) string {
	if a.LowerBound == nil || a.UpperBound == nil || *a.LowerBound >= *a.UpperBound {
		return ""
	}
	return fmt.Sprintf("%.0f to %.0f", *a.LowerBound, *a.UpperBound)
}
