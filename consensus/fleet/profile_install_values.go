package fleet

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/answers"
)

// From LevelHistory on, the templates of a profile that erases can use the settings of its task. The rules know only
// the names. The formats are vendor knowledge, which the planner has.

// userDataFile is served beside a profile's answer files. None of those can have its name.
const userDataFile = "_user-data"

func installVariables() map[string]string {
	return map[string]string{
		"keys":           "the install's SSH keys for root, as authorized_keys lines",
		"keys:FORMAT":    "the same keys in an installer's syntax, as in the built-in answer files",
		"network:FORMAT": "the install's network settings in an installer's syntax, for DHCP or a static IP",
		"user_data":      "the URL of the install's user data",
		"search":         "the install's DNS search domains, separated by commas",
		"mtu":            "the install's MTU, by default 1500",
	}
}

func isInstallVariable(name string) bool {
	kind, format, hasFormat := strings.Cut(name, ":")
	if hasFormat {
		return format != "" && (kind == "keys" || kind == "network")
	}
	return name == "keys" || name == "user_data" || name == "search" || name == "mtu"
}

// CheckFormats refuses the formats of variables that this build cannot write. No rule calls it.
func CheckFormats(p *Profile) error {
	for _, name := range p.variableNames() {
		if !isInstallVariable(name) || !strings.Contains(name, ":") {
			continue
		}
		if err := answers.Check(name); err != nil {
			return invalid("answers", "profile %s: %v", p.Name, err)
		}
	}
	return nil
}

// WithPlan returns the values for a task, which come from its plan and not from the machine's record. No rule calls it.
func (v Values) WithPlan(plan *wire.Plan) Values {
	v.plan, v.keys = plan, answers.Keys
	v.disk = diskValue
	return v
}

// diskValue goes by the machine's last report, because a plan knows a disk that has a serial number by that alone.
func diskValue(variable string, m *Machine, id wire.DiskID) (string, error) {
	at := slices.IndexFunc(m.Inventory.Disks, func(d wire.Disk) bool { return d.ID() == id })
	if at < 0 {
		return "", fmt.Errorf("the machine no longer has disk %s", id)
	}
	name, err := answers.NameOfDisk(m.Inventory.Disks[at], m.Inventory.Disks)
	if err != nil {
		return "", err
	}
	value := map[string]string{"disk": name.Link, "disk_key": name.Key, "disk_id": name.Value}[variable]
	if !plain.IsWord(value) {
		return "", fmt.Errorf("its %s is %.80q, but only letters, digits and . : _ / - are allowed in a script", variable, value)
	}
	return value, nil
}

func (v Values) installValue(name string) (string, error) {
	kind, format, _ := strings.Cut(name, ":")
	switch {
	case v.plan == nil:
		return "", errors.New("only an install has this value; use lpmos install --profile")
	case kind == "keys":
		return v.keys(format, v.plan.FirstBoot.SSHKeys)
	case kind == "user_data":
		return v.Node + AnswerPath + v.Token + "/" + userDataFile, nil
	}
	return strings.ReplaceAll(v.plan.FirstBoot.Values[name], "{{mac}}", v.MAC), nil
}
