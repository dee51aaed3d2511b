package agents

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func (s *Server) status(w http.ResponseWriter, r *http.Request) {
	var req wire.StatusRequest
	if !s.read(w, r, maxReport, &req) {
		return
	}
	t, ok := s.task(w, r, req.TaskID, func(*fleet.Task) bool { return true })
	if !ok {
		return
	}
	var err error
	switch req.Status {
	case wire.StatusInstalling:
		// A node may have died since the grant. An agent that is refused here goes back to waiting.
		if err := s.imageReady(r.Context(), t); err != nil {
			s.refused(w, r, "start", t.ID, &fleet.Error{Code: fleet.Conflict, Message: err.Error()})
			return
		}
		// Always go through the log, even for a repeat: only the log knows which agent won.
		_, err = s.cfg.Cluster.Propose(r.Context(), fleet.StartInstall{TaskID: t.ID, Generation: req.Generation, PlanHash: req.PlanHash, SessionHash: sessionOf(r), Epoch: req.Epoch})
	case wire.StatusCompleted:
		end := fleet.FinishInstall{TaskID: t.ID, Generation: req.Generation, SessionHash: sessionOf(r)}
		if req.FastBoot != nil && t.Plan != nil && t.Plan.FastBoot != nil {
			end.FastBoot = &wire.FastBootResult{Refused: cleanString(req.FastBoot.Refused)}
		}
		if keys := HostKeysIn(url.Values{"pub_key_ed25519": {req.HostKey}}); len(keys) > 0 {
			end.HostKey = keys[0]
		}
		err = s.finish(r.Context(), t, end, req)
	case wire.StatusFailed:
		if req.Error == nil {
			problem(w, http.StatusBadRequest, "error: required when the status is failed")
			return
		}
		req.Error.Trace = atMost(req.Error.Trace, wire.MaxTraceLines)
		cleanError(req.Error)
		req.Error.Failing = failingDisks(t.Plan, req.Error)
		err = s.finish(r.Context(), t, fleet.FinishInstall{TaskID: t.ID, Generation: req.Generation, SessionHash: sessionOf(r), Error: req.Error}, req)
	default:
		problem(w, http.StatusBadRequest, "status: must be installing, completed or failed, not %.20q", req.Status)
		return
	}
	if err != nil {
		s.refused(w, r, "status "+string(req.Status), t.ID, err)
		return
	}
	// Sources that failed in an earlier attempt may work now, and a machine that has failed serves no more.
	if req.Status != wire.StatusCompleted {
		s.schedulerFor(r).Forget(t.ID)
	}
	s.log.Info("task status changed", "task", t.ID, "status", req.Status)
	w.WriteHeader(http.StatusNoContent)
}

// finish records the result of an install in the log. If that fails and the agent has tried all other
// nodes, the result is stored here until it can be committed.
func (s *Server) finish(ctx context.Context, t *fleet.Task, end fleet.FinishInstall, req wire.StatusRequest) error {
	if req.Progress != nil {
		req.Progress.Disks = t.WithReported(cleanDisks(req.Progress.Disks))
		end.Disks = req.Progress.Disks
	}
	words := []fleet.Body{end}
	if p := req.Progress; p != nil && end.Error == nil && (t.Progress == nil || t.Progress.Stage != p.Stage) {
		// The rule accepts a result only after the last stage. The agent may have reported that stage to a
		// node that has since failed or could not record it.
		p.Message = cleanMessage(p.Message)
		words = []fleet.Body{fleet.Advance{Items: []fleet.AdvanceItem{{TaskID: end.TaskID, Generation: end.Generation, Progress: *p}}}, end}
	}
	err := each(words, func(b fleet.Body) error {
		_, err := s.cfg.Cluster.Propose(ctx, b)
		return err
	})
	if !req.Keep || !notReady(err) {
		return err
	}
	s.log.Warn("install finished while the other nodes were unreachable; they will be updated later", "task", end.TaskID)
	if end.FastBoot != nil {
		end.HeardAt = s.cfg.Now()
		words[len(words)-1] = end
	}
	return each(words, s.cfg.Cluster.Defer)
}

// each processes the items in order and stops at the first error.
func each(bodies []fleet.Body, do func(fleet.Body) error) error {
	for _, b := range bodies {
		if err := do(b); err != nil {
			return err
		}
	}
	return nil
}

// progress accepts a percentage. A new stage, or a new state of a disk, goes through the log at once. Everything else takes the
// fast path, as does a stage while there is no majority, so that a running install continues.
func (s *Server) progress(w http.ResponseWriter, r *http.Request) {
	var req wire.ProgressRequest
	if !s.read(w, r, maxReport, &req) {
		return
	}
	t, ok := s.task(w, r, req.TaskID, func(t *fleet.Task) bool {
		return t.Status == wire.StatusInstalling && t.Generation == req.Generation
	})
	if !ok {
		return
	}
	if t.Status != wire.StatusInstalling || t.Generation != req.Generation {
		s.leaveSwarm(t)
		problem(w, http.StatusConflict, "task %s is %s in generation %d; cannot accept progress for generation %d", t.ID, t.Status, t.Generation, req.Generation)
		return
	}
	req.Message = cleanMessage(req.Message)
	if p, ok := s.cfg.Cluster.Latest(t.ID); ok {
		newest := *t
		newest.Progress = &p
		t = &newest
	}
	req.Disks = t.WithReported(cleanDisks(req.Disks))
	if len(req.Disks) > 0 && t.Progress != nil && req.Stage == t.Progress.Stage {
		// After a power cut the sum may be lower than it was, and what the disks say still counts.
		req.Percentage = max(req.Percentage, t.Progress.Percentage)
	}
	switch err := fleet.CheckProgress(t, req.Progress); fleet.ErrorCode(err) {
	case "":
	case fleet.Conflict:
		// Progress went backwards: a late message, or a restarted agent checking what is already on the disk.
		// Keep the highest value. A refusal would tell the agent that it has lost the task, and abort the
		// install needlessly.
		w.WriteHeader(http.StatusNoContent)
		return
	default:
		s.refused(w, r, "progress", t.ID, err)
		return
	}
	if t.IsNewStep(req.Progress) {
		item := fleet.AdvanceItem{TaskID: t.ID, Generation: req.Generation, Progress: req.Progress}
		if _, err := s.cfg.Cluster.Propose(r.Context(), fleet.Advance{Items: []fleet.AdvanceItem{item}}); err != nil && !notReady(err) {
			s.refused(w, r, "progress", t.ID, err)
			return
		}
	}
	if t.Progress == nil || t.Progress.Stage != req.Stage {
		s.log.Info("install stage", "task", t.ID, "stage", req.Stage)
	}
	s.cfg.Cluster.Progress(t.ID, req.Generation, req.Progress)
	w.WriteHeader(http.StatusNoContent)
}

func (s *Server) next(w http.ResponseWriter, r *http.Request) {
	var req wire.NextRequest
	if !s.read(w, r, maxReport, &req) {
		return
	}
	takesPart := func(t *fleet.Task) bool {
		stays := t.Status == wire.StatusCompleted && req.Swarm != nil && req.Swarm.Done && len(req.Need)+len(req.Bad) == 0
		return (t.Status == wire.StatusInstalling || stays) && t.Plan != nil && t.Plan.Image.Digest == req.Image
	}
	t, ok := s.task(w, r, req.TaskID, takesPart)
	if !ok {
		return
	}
	if !takesPart(t) {
		s.leaveSwarm(t)
		problem(w, http.StatusConflict, "task %s is %s and is not downloading this image", t.ID, t.Status)
		return
	}
	s.forgiveCuts(r, req)
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	res, err := s.schedulerFor(r).Next(r.Context(), wire.PlainURL(baseURL(r)), from.Addr().Unmap(), req)
	if err != nil {
		s.refused(w, r, "next chunk", t.ID, err)
		return
	}
	answer(w, res)
}

// leaveSwarm keeps others from being sent to a machine whose install was cancelled.
func (s *Server) leaveSwarm(t *fleet.Task) {
	if t.Status == wire.StatusCancelled {
		s.cfg.Scheduler.Forget(t.ID)
	}
}

// up receives the final report of a first boot, in the format of cloud-init's phone_home. The body is optional.
func (s *Server) up(w http.ResponseWriter, r *http.Request) {
	body, bodyErr := s.body(w, r, maxSmall)
	_, isTooLarge := errors.AsType[*http.MaxBytesError](bodyErr)
	if bodyErr != nil && !isTooLarge { // the part that is missing may report a failure
		problem(w, http.StatusServiceUnavailable, "the boot report is incomplete; send it again")
		return
	}
	form, _ := url.ParseQuery(string(body))                  // it keeps the fields that are valid
	hostname, _, _ := strings.Cut(form.Get("hostname"), ".") // some systems send their FQDN
	if !plain.ValidHostname(hostname) {
		hostname = ""
	}
	ip, _, _ := net.SplitHostPort(r.RemoteAddr)
	token := r.PathValue("token")
	var waiting *fleet.Task
	var booted *fleet.Machine // or what a profile has installed
	var fromMemory, fastBooted *fleet.Machine
	err := s.lookUp(r.Context(), func(st *fleet.State) bool {
		waiting, booted = st.TaskByPhoneToken(token), st.MachineByBoot(token)
		fromMemory, _ = st.EveryBootByToken(token)
		fastBooted = st.MachineByFastBootKey(fleet.StorageKey(token))
		return waiting != nil || booted != nil || fromMemory != nil
	})
	if fromMemory != nil { // its boots cost no entry in the log
		s.log.Info("OS booted from a boot profile", "machine", fromMemory.Name, "profile", fromMemory.EveryBoot.Profile, "hostname", hostname, "ip", ip)
		w.WriteHeader(http.StatusNoContent)
		return
	}
	if err == nil && waiting == nil && booted == nil { // guessing costs no entry in the log
		problem(w, http.StatusNotFound, "no install or boot profile is waiting for this boot report")
		return
	}
	if err != nil {
		s.refused(w, r, "up", ip, err)
		return
	}
	if s.hasNetbooted(fastBooted) { // a system without cloud-init does not say which boot this is
		_ = s.noteBoot(r.Context(), fastBooted, true) // the report matters more, and meets the same error
	}
	report := fleet.ReportUp{PhoneToken: token, Hostname: hostname, IP: ip, HostKeys: HostKeysIn(form)}
	report.Result, report.FailedModules = resultIn(form)
	res, err := s.recordBootReport(r.Context(), waiting, report)
	if err != nil {
		s.refused(w, r, "up", ip, err)
		return
	}
	if t, ok := res.(*fleet.Task); ok && t.CameUp != nil {
		s.contacts.touch(t.MachineID, s.cfg.Now())
		s.log.Info("installed OS booted", "task", t.ID, "hostname", hostname, "ip", ip, "result", report.Result)
	}
	if booted != nil {
		s.log.Info("OS booted from a boot profile", "machine", booted.Name, "profile", booted.LastBoot.Profile, "hostname", hostname, "ip", ip)
	}
	w.WriteHeader(http.StatusNoContent)
}
