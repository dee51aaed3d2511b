package agents

import (
	"context"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

var moduleName = regexp.MustCompile(`^[A-Za-z0-9_.-]+$`)

// resultIn reads the result of a final report. It drops whatever is not a module name, because viewers and webhooks
// see these. An unknown result counts as a failure, so that it cannot move a rollout on.
func resultIn(form url.Values) (result fleet.FirstBootResult, failed []string) {
	result = fleet.FirstBootResult(form.Get(wire.ResultField))
	if result == "" || result == fleet.UserDataOK || result == fleet.UserDataWarnings {
		return result, nil
	}
	for _, name := range form[wire.FailedField] {
		isValid := len(name) <= wire.MaxModuleNameBytes && moduleName.MatchString(name)
		if isValid && len(failed) < wire.MaxFailedModules && !slices.Contains(failed, name) {
			failed = append(failed, name)
		}
	}
	return fleet.UserDataFailed, failed
}

// started receives the early report of a first boot, which has the host keys but no result.
func (s *Server) started(w http.ResponseWriter, r *http.Request) {
	body, ok := s.whole(w, r, maxSmall)
	if !ok {
		return
	}
	form, _ := url.ParseQuery(string(body)) // the host keys are optional
	ip, _, _ := net.SplitHostPort(r.RemoteAddr)
	token := r.PathValue("token")
	var t *fleet.Task
	var fastBooted *fleet.Machine
	err := s.lookUp(r.Context(), func(st *fleet.State) bool {
		t = st.TaskByPhoneToken(token)
		fastBooted = st.MachineByFastBootKey(fleet.StorageKey(token))
		return t != nil
	})
	switch {
	case err != nil:
	case t == nil:
		problem(w, http.StatusNotFound, "no install is waiting for this boot report")
		return
	case t.CameUp != nil || t.FirstBoot != nil: // a repeat costs no entry in the log
	default:
		if s.hasNetbooted(fastBooted) {
			_ = s.noteBoot(r.Context(), fastBooted, true) // the report matters more, and meets the same error
		}
		_, err = s.recordBootReport(r.Context(), t, fleet.ReportStarted{PhoneToken: token, IP: ip, HostKeys: HostKeysIn(form)})
	}
	if err != nil {
		s.refused(w, r, "started", ip, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// recordBootReport commits a report, or defers it like the install result before it. t is nil for a boot profile.
func (s *Server) recordBootReport(ctx context.Context, t *fleet.Task, report fleet.Body) (any, error) {
	res, err := s.cfg.Cluster.Propose(ctx, report)
	followsDeferred := false
	if t != nil && fleet.ErrorCode(err) == fleet.Conflict {
		_, followsDeferred = s.cfg.Cluster.DeferredFor(t.ID)
	}
	if notReady(err) || followsDeferred {
		return nil, s.cfg.Cluster.Defer(report)
	}
	return res, err
}
