package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// Answer files can hold password hashes, so they are filled in only on request, and never become part of a task's view.

// maxAnswerBytes limits one review. A thousand machines with a built-in file take less than half of it.
const maxAnswerBytes = 32_000_000

func (s *Server) getAnswers(_ context.Context, in *taskID) (*struct{ Body types.Answers }, error) {
	t, m := s.findTask(in.ID, false)
	switch {
	case t == nil:
		return nil, noTask(in.ID)
	case t.Spec.Profile == "":
		return nil, types.NewProblem(http.StatusConflict, "task "+t.ID+" has no answer files, because it does not run an installer")
	case !t.Open():
		return nil, types.NewProblem(http.StatusConflict, "task "+t.ID+" has ended, and its profile may have changed since; preview a reinstall instead")
	}
	var out struct{ Body types.Answers }
	s.cfg.Cluster.View(func(st *fleet.State) { out.Body = answersOf(st, m, t) })
	return &out, nil
}

// addAnswers fills in the templates of each machine that gets an installer.
func (d *batchDraft) addAnswers(ctx context.Context, review *types.Review) error {
	if !auth.Operator.Met(auth.CallerOf(ctx)) {
		return types.NewProblem(http.StatusForbidden, "only an operator or admin can see answer files")
	}
	size := 0
	for i, row := range d.rows {
		if row.err != nil || row.task.Spec.Profile == "" {
			continue
		}
		answers := answersOf(d.state, row.machine, row.task)
		review.Machines[i].Answers = &answers
		size += len(answers.Args) + len(answers.Script)
		for _, file := range answers.Files {
			size += len(file.Text)
		}
		if size > maxAnswerBytes {
			return fieldProblem("show_answers", "the answer files of these machines exceed "+plain.Bytes(maxAnswerBytes)+"; select fewer machines")
		}
	}
	return nil
}

// answersOf needs a task with a profile. m may be nil.
func answersOf(st *fleet.State, m *fleet.Machine, t *fleet.Task) types.Answers {
	answers, err := fillInAnswers(st, m, t)
	if err != nil {
		return types.Answers{Problem: err.Error()}
	}
	return answers
}

func fillInAnswers(st *fleet.State, m *fleet.Machine, t *fleet.Task) (v types.Answers, err error) {
	p := st.Profile(t.Spec.Profile)
	if p == nil {
		return v, fmt.Errorf("profile %s not found", t.Spec.Profile)
	}
	if m == nil || m.Inventory == nil {
		return v, errors.New("the machine has not reported its disks yet")
	}
	plan := t.Plan
	if plan == nil { // as in the review, the last inventory shows what is likely
		likely, err := st.MakePlan(m, t.Spec, nil)
		if err != nil {
			return v, err
		}
		plan = &likely
	}
	values := fleet.Values{Node: "http://NODE", Token: "TOKEN", MAC: m.AgentMAC, Addr: cmp.Or(m.AgentIP, "ADDRESS")}.WithPlan(plan)
	disks := plan.Disks()

	args, err := st.ExpandArgs(p, m, values, disks)
	if err != nil {
		return v, fmt.Errorf("kernel arguments: %w", err)
	}
	v.Args, err = fleet.KernelLine(args)
	if err != nil {
		return v, fmt.Errorf("kernel arguments: %w", err)
	}
	v.Script, err = p.Expand(p.Script, m, values, disks)
	if err != nil {
		return v, fmt.Errorf("script: %w", err)
	}
	for _, file := range p.Answers {
		text, err := p.Expand(file.Text, m, values, disks)
		if err != nil {
			return v, fmt.Errorf("%s: %w", file.Name, err)
		}
		v.Files = append(v.Files, fleet.AnswerFile{Name: file.Name, Text: text})
	}
	return v, nil
}
