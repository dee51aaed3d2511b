package types

import (
	"errors"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
)

// Roll has a batch take a few machines at a time, in the order of its plans.
type Roll struct {
	AtATime         int    `json:"at_a_time" minimum:"1" maximum:"1000"`
	Ready           string `json:"ready,omitempty" maxLength:"500" doc:"Readiness check that must pass before the next machines start: a port, or a URL containing {address} or {name}. Only admins can use a host other than {address}"`
	Drain           string `json:"drain,omitempty" maxLength:"64" doc:"Name of a webhook to call before each machine is shut down. The rollout waits for the call to succeed. The webhook must subscribe to the roll.drain event"`
	PatienceSeconds int    `json:"patience_seconds,omitempty" minimum:"0" maximum:"86400" doc:"Timeout in seconds for each call to the drain webhook and each readiness check. Defaults to 900"`
	WithinSeconds   int    `json:"within_seconds,omitempty" minimum:"0" maximum:"604800" doc:"Seconds until the approval expires. Use the value returned by the review"`

	UserDataTimeoutSeconds int  `json:"user_data_timeout_seconds,omitempty" minimum:"0" maximum:"86400" doc:"Seconds to wait for the result of the user data. Defaults to 900"`
	IgnoreUserDataErrors   bool `json:"ignore_user_data_errors,omitempty" doc:"Continue if the user data fails, or is still running at the timeout. A readiness check must still pass"`

	Selected []string `json:"selected,omitempty" maxItems:"1000" doc:"IDs of all selected machines. Use the value returned by the review. Those that are not approved count toward at_a_time while they are down"`
}

// RollState is how far a rolling batch has come.
type RollState struct {
	AtATime        int    `json:"at_a_time"`
	Paused         bool   `json:"paused,omitempty" doc:"Whether the rollout is paused. No more machines are shut down until it is resumed"`
	Cancelled      bool   `json:"cancelled,omitempty" doc:"Whether the rollout was cancelled, and only waits for the machines that it has begun to install. Cancel it again to stop waiting"`
	Resumable      bool   `json:"resumable,omitempty" doc:"Whether the rollout is paused and needs no fix before it can be resumed"`
	Failure        string `json:"failure,omitempty" doc:"Failure that stopped the rollout"`
	Cause          string `json:"cause,omitempty" doc:"The kind of failure, such as protected, image_replaced or off. More may be added"`
	MachineID      string `json:"machine_id,omitempty" doc:"Machine that stopped the rollout"`
	WaitsFor       string `json:"waits_for,omitempty" doc:"Machine that must be up before the next shutdown, and why it is not. The rollout continues automatically"`
	AwaitsApproval bool   `json:"awaits_approval,omitempty" doc:"Whether the rollout resumes automatically once the next machines are approved"`
	FixCommand     string `json:"fix_command,omitempty" doc:"Shell command that resumes the rollout"`
	SkipCommand    string `json:"skip_command,omitempty" doc:"Shell command that skips the blocking machines and resumes the rollout"`
	Advice         string `json:"advice,omitempty" doc:"One-line instructions for resuming the rollout or skipping the machines that block it"`

	UserDataTimeoutSeconds int  `json:"user_data_timeout_seconds,omitempty" doc:"Seconds that the rollout waits for user data. Omitted for the default of 900"`
	IgnoreUserDataErrors   bool `json:"ignore_user_data_errors,omitempty" doc:"Whether failed or unfinished user data is ignored"`
}

// ReadyCheck is a rollout's Ready check, resolved for one machine.
type ReadyCheck struct {
	URL       *url.URL // with the scheme tcp for a port
	AtMachine bool
}

// ParseReady fills in a machine's name and address.
func ParseReady(ready, name, address string) (ReadyCheck, error) {
	unreadable := errors.New("specify a port such as 22, or a URL such as http://{address}:8080/healthz")
	ip, err := netip.ParseAddr(address)
	if err != nil {
		return ReadyCheck{}, err
	}
	port, err := strconv.ParseUint(ready, 10, 16)
	if err == nil && port > 0 {
		return ReadyCheck{&url.URL{Scheme: "tcp", Host: netip.AddrPortFrom(ip, uint16(port)).String()}, true}, nil
	}
	host := address
	if ip.Is6() {
		host = "[" + address + "]"
	}
	filled := strings.NewReplacer("{name}", url.PathEscape(name), "{address}", host).Replace(ready)
	u, err := url.Parse(filled)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil || strings.ContainsAny(filled, "{} ") {
		return ReadyCheck{}, unreadable
	}
	return ReadyCheck{u, strings.HasPrefix(ready[len(u.Scheme):], "://{address}") && u.Hostname() == address}, nil
}
