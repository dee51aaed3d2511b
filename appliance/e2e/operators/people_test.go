package operators

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// person is somebody who uses the API. A script was written for an earlier release: it reads plans, but
// knows nothing of what happens to the power, and sends none of the fields about it.
type person struct {
	name   string
	role   people.Role
	script bool
}

var (
	anna   = person{name: "anna", role: people.Admin}
	bert   = person{name: "bert", role: people.Admin}
	olga   = person{name: "olga", role: people.Operator}
	script = person{name: "script", role: people.Admin, script: true}
)

func (p person) isAdmin() bool { return p.role == people.Admin }

func (w *world) somebody() person {
	if w.withScripts && w.chance(30) {
		return script
	}
	return w.human()
}

func (w *world) human() person { return pick(w, []person{anna, bert, olga}) }

// call sends a request such as "POST /tasks", and returns the reason for a refusal, or "".
func (w *world) call(p person, request string, in, out any) (refusal string) {
	var body bytes.Buffer
	if in != nil {
		if err := json.NewEncoder(&body).Encode(in); err != nil {
			w.fail("%s: %v", request, err)
		}
	}
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(w.ctx, method, "/api/v1"+path, &body)
	if err != nil {
		w.fail("%s: %v", request, err)
		return err.Error()
	}
	r.Header.Set("Content-Type", "application/json")
	answer := w.serve(p, r)
	var problem types.Problem
	if answer.Code >= http.StatusBadRequest {
		out = &problem
	}
	if raw, wantsRaw := out.(*[]byte); wantsRaw {
		*raw = answer.Body.Bytes()
	} else if out != nil {
		if err := json.Unmarshal(answer.Body.Bytes(), out); err != nil {
			w.fail("%s: %v", request, err)
		}
	}
	return problem.Detail
}

func (w *world) serve(p person, r *http.Request) *httptest.ResponseRecorder {
	ctx := auth.With(r.Context(), auth.Caller{Name: p.name, UserID: "u-" + p.name, Role: p.role})
	answer := httptest.NewRecorder()
	w.handler.ServeHTTP(answer, r.WithContext(ctx))
	isBMCError := answer.Code == http.StatusBadGateway && needsBMC(r)
	if answer.Code >= http.StatusInternalServerError && !isBMCError {
		w.fail("%s %s: %d %s", r.Method, r.URL, answer.Code, answer.Body)
	}
	return answer
}

// read is a request that changes nothing. It reports whether there is an answer.
func (w *world) read(p person, request string, in, out any) bool {
	return w.call(p, request, in, out) == ""
}

// send is a request that changes something. It reports whether it was accepted.
func (w *world) send(p person, request string, in, out any) bool {
	refusal := w.call(p, request, in, out)
	text, _ := json.Marshal(in) // call has encoded it, too
	if in == nil {
		text = nil
	}
	w.say("%s: %s %s", p.name, request, text)
	if refusal == "" {
		return true
	}
	w.say("    refused: %s", refusal)
	w.refusals++
	if p.script {
		w.count(scriptRefused)
	}
	return false
}

func (w *world) must(p person, request string, in any) {
	if !w.send(p, request, in, nil) {
		w.fail("%s was refused", request)
	}
}

// click is what a person does after reading: at once, or when others have acted.
func (w *world) click(f func()) {
	if !w.inRush || w.chance(65) {
		f()
		return
	}
	w.clicks = append(w.clicks, func() {
		before := w.refusals
		f()
		if w.refusals > before {
			w.count(lateClickRefused)
		}
	})
}

// look returns the list of machines. A power request that it no longer shows is over.
func (w *world) look(p person) []types.Machine {
	machines := w.listMachines(p)
	for _, m := range machines {
		h := w.hostWith(m.IDs.MACs[0])
		w.hostOf[m.ID] = h
		if m.Power.Doing == "" {
			h.request, h.startAsked = nil, false
		}
	}
	return machines
}

// listKey is all that the list of machines depends on.
type listKey struct {
	by     person
	leader *node
	index  uint64
	at     time.Time
}

// listMachines reuses the last answer if nothing can have changed, since this is the most frequent request.
func (w *world) listMachines(p person) []types.Machine {
	key := listKey{by: p, leader: w.leader(), at: time.Now()}
	key.leader.View(func(s *fleet.State) { key.index = s.Index() })
	if key != w.listKey {
		w.listKey, w.list = key, types.MachineList{}
		w.read(p, "GET /machines", nil, &w.list)
	}
	return slices.Clone(w.list.Machines)
}

// record is the machine's page. It is empty while the machine is forgotten.
func (h *host) record() (m types.Machine) {
	h.read(anna, "GET /machines/"+h.mac, nil, &m)
	return m
}

func (w *world) needingAPerson() map[*host]bool {
	var list types.MachineList
	w.read(anna, "GET /machines?select=needs:you", nil, &list)
	named := map[*host]bool{}
	for _, m := range list.Machines {
		named[w.hostWith(m.IDs.MACs[0])] = true
	}
	return named
}

// approvedTask returns the id of the machine's task if that is approved and has yet to begin.
func (w *world) approvedTask(m types.Machine) string {
	var t types.Task
	if !hasTask(m) || !w.read(anna, "GET /tasks/"+m.TaskID, nil, &t) || t.Status != wire.StatusApproved {
		return ""
	}
	return t.ID
}

// choose picks a machine from the list, if any fits.
func (w *world) choose(p person, fits func(types.Machine) bool) (types.Machine, bool) {
	var fitting []types.Machine
	for _, m := range w.look(p) {
		if fits(m) {
			fitting = append(fitting, m)
		}
	}
	if len(fitting) == 0 {
		return types.Machine{}, false
	}
	m := pick(w, fitting)
	w.say("%s looks at %s (%s): %s, %s; power %s", p.name, w.hostOf[m.ID].name, m.ID, m.Phase, m.PhaseText, m.Power.State)
	return m, true
}

func anyMachine(types.Machine) bool { return true }
func hasTask(m types.Machine) bool  { return m.TaskID != "" }

// several ticks some machines of the list.
func (w *world) several(p person) (selection types.Selection, ticked []types.Machine) {
	for _, m := range w.look(p) {
		if w.chance(70) {
			selection.Machines, ticked = append(selection.Machines, m.ID), append(ticked, m)
		}
	}
	return selection, ticked
}
