//go:build system

package journey

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/appliance/doctor"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// wantedAlarm is how health has to name a fault.
type wantedAlarm struct {
	service, subject, state string
	cause                   string // a part of the problem's text
}

// awaitAlarm checks that lpmos status and the metrics name a fault, and returns the advice.
func (r *faultRig) awaitAlarm(want wantedAlarm) (advice string) {
	r.Helper()
	var alarm types.ServiceHealth
	r.await(fmt.Sprintf("the node has the alarm %+v", want), func(ctx context.Context) error {
		view, err := r.api.Cluster(ctx)
		i := slices.IndexFunc(view.Services, func(s types.ServiceHealth) bool {
			return s.Service == want.service && s.Subject == want.subject && s.State == want.state
		})
		if i < 0 || !strings.Contains(view.Services[i].Problem, want.cause) {
			return errors.Join(err, fmt.Errorf("its alarms are %q", view.Alarms))
		}
		alarm = view.Services[i]
		return nil
	})
	r.say("alarm: %s. Fix: %s", alarm.Problem, alarm.Fix)

	status, err := r.node.lpmos("status").CombinedOutput()
	if want.state == service.Down && err == nil {
		r.Errorf("lpmos status succeeded although a service is down:\n%s", status)
	}
	for _, text := range []string{", degraded,", "ALARM", want.cause, alarm.Fix} {
		if !strings.Contains(oneLine(string(status)), text) {
			r.Errorf("lpmos status does not say %q:\n%s", text, status)
		}
	}
	up := 1
	if want.state == service.Down {
		up = 0
	}
	labels := fmt.Sprintf("{service=%q,subject=%q}", want.service, want.subject)
	metrics := r.serviceMetrics()
	for _, line := range []string{"lpmos_service_alarm" + labels + " 1", fmt.Sprint("lpmos_service_up", labels, " ", up)} {
		if !slices.Contains(metrics, line) {
			r.Errorf("%s is not among the metrics %q", line, metrics)
		}
	}
	return alarm.Fix
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

func (r *faultRig) serviceMetrics() []string {
	r.Helper()
	local := http.Client{Transport: &http.Transport{DialContext: client.DialAtTheNode(r.node.dataDir()), DisableKeepAlives: true}}
	response, err := local.Get("http://localhost/metrics")
	r.must(err)
	text, err := io.ReadAll(response.Body)
	r.must(errors.Join(err, response.Body.Close()))
	return slices.DeleteFunc(strings.Split(string(text), "\n"), func(line string) bool {
		return !strings.HasPrefix(line, "lpmos_service_")
	})
}

// checkHealthy requires that neither lpmos status nor the metrics have an alarm.
func (r *faultRig) checkHealthy() error {
	status, err := r.node.lpmos("status").CombinedOutput()
	if err != nil || !strings.Contains(string(status), ", ok,") || strings.Contains(string(status), "ALARM") {
		return errors.Join(err, fmt.Errorf("lpmos status says:\n%s", status))
	}
	metrics := r.serviceMetrics()
	hasAlarm := slices.ContainsFunc(metrics, func(line string) bool {
		return strings.HasPrefix(line, "lpmos_service_alarm") && !strings.HasSuffix(line, " 0")
	})
	if hasAlarm || !slices.Contains(metrics, `lpmos_service_up{service="network",subject="lan0"} 1`) {
		return fmt.Errorf("the metrics are %q", metrics)
	}
	return nil
}

func (r *faultRig) awaitHealthy() {
	r.Helper()
	r.await("the alarms have cleared", func(ctx context.Context) error {
		view, err := r.api.Cluster(ctx) // much cheaper than a command
		if len(view.Alarms) > 0 {
			return fmt.Errorf("the alarms are %q", view.Alarms)
		}
		return err
	})
	r.must(r.checkHealthy())
	r.say("the node is healthy")
}

// doctor returns the exit code of lpmos doctor, and its warnings and failures.
func (r *faultRig) doctor() (code int, findings []doctor.Result) {
	r.Helper()
	cmd := r.node.lpmos("doctor", "--json", "--listen-for", "1s")
	out, runErr := cmd.Output() // it fails if a check does
	var report doctor.Report
	if err := json.Unmarshal(out, &report); err != nil {
		r.Fatalf("lpmos doctor: %v\n%s", errors.Join(runErr, err), out)
	}
	for queue := report.Checks; len(queue) > 0; {
		check := queue[0]
		queue = slices.Concat(queue[1:], check.Under)
		if check.Verdict == doctor.Warn || check.Verdict == doctor.Fail {
			check.Under = nil
			findings = append(findings, check)
		}
		if check.Verdict == doctor.Fail {
			r.say("doctor fails %s: %s. Fix: %s", check.ID, check.Reason, check.Fix)
		}
	}
	return cmd.ProcessState.ExitCode(), findings
}

func (r *faultRig) wantDoctorToName(want wantedAlarm, advice string) {
	r.Helper()
	wantCode := 1
	if want.state == service.Down {
		wantCode = 2
	}
	code, findings := r.doctor()
	isNamed := slices.ContainsFunc(findings, func(f doctor.Result) bool {
		return strings.Contains(f.Reason, want.cause) && strings.Contains(f.Fix, advice)
	})
	if code < wantCode || !isNamed {
		r.Errorf("lpmos doctor exits with %d and finds %+v, want %d, %q and its fix", code, findings, wantCode, want.cause)
	}
}

// wantRefusal checks that the node does not start, and that its error and doctor say why. It returns that error.
func (r *faultRig) wantRefusal(cause string) (advice string) {
	r.Helper()
	err := r.node.start()
	if err == nil || !strings.Contains(oneLine(err.Error()), cause) {
		r.Fatalf("the start ended with %v, want an error with %q", err, cause)
	}
	r.say("%v", err)
	code, findings := r.doctor()
	isNamed := slices.ContainsFunc(findings, func(f doctor.Result) bool {
		return f.Verdict == doctor.Fail && f.Fix != "" && strings.Contains(f.Reason+f.Fix, cause)
	})
	if code != 2 || !isNamed {
		r.Errorf("lpmos doctor exits with %d and finds %+v, want a failure with %q", code, findings, cause)
	}
	return oneLine(err.Error())
}

// restartWithoutAlarms is the control.
func (r *faultRig) restartWithoutAlarms() {
	r.restart()
	r.must(r.checkHealthy())
	// The test's host may deserve other warnings, such as one about its clock.
	code, findings := r.doctor()
	if code > 1 || slices.ContainsFunc(findings, func(f doctor.Result) bool { return f.ID == "alarms" || f.Of != "" }) {
		r.Errorf("lpmos doctor exits with %d and finds %+v", code, findings)
	}
	r.must(r.checkHealthy())
}

// runAdvice runs the command in a fix, without the explanation that may follow it.
func (r *faultRig) runAdvice(advice string) {
	r.Helper()
	command := r.find(advice, `sudo (.+?)(?: \(or,|$)`)
	r.say("# %s", command)
	r.sh(strings.ReplaceAll(command, "sudo ", ""))
}
