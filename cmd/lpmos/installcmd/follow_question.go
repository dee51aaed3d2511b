package installcmd

import (
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/types"
)

const awaitsReview = "needs your confirmation"

// ask shows the review of one machine, unless another question is open. It does not wait for the answer.
func (f *follower) ask(review types.Review) error {
	if f.question != nil {
		return nil
	}
	if f.answers == nil {
		f.answers = make(chan string)
		go f.readAnswers(f.answers)
	}
	f.question = &review.Machines[0]
	f.question.Hostname = "" // a machine that arrives meanwhile may get this name
	review.Settings, review.Second = nil, types.Second{}
	return cli.Table(f.cmd.ErrOrStderr(), func(w io.Writer) {
		cli.Row(w)
		f.flags.show(w, review, choice{})
	})
}

func (f *follower) readAnswers(answers chan<- string) {
	defer close(answers)
	ctx := f.cmd.Context()
	for {
		line, err := cli.ReadLine(ctx, f.cmd.InOrStdin())
		if err != nil {
			return
		}
		select {
		case answers <- line:
		case <-ctx.Done():
			return
		}
	}
}

// prompt asks for the name instead of the number of disks, so that an answer cannot confirm the next machine.
func (f *follower) prompt() {
	if f.question == nil || f.isPromptShown {
		return
	}
	ch := f.flags.choose(types.Review{Machines: []types.ReviewRow{*f.question}})
	_, _ = fmt.Fprintf(cli.Notes(f.cmd), "\nType %s to %s, or type skip: ", strings.Map(cli.Harmless, f.question.Name), ch.action())
	f.isPromptShown = true
}

// takeAnswer leaves the question open after a typo. ok is false if the input has ended.
func (f *follower) takeAnswer(answer string, ok bool) {
	f.isPromptShown = false
	switch {
	case !ok:
		f.answers, f.question, f.hasTerminal = nil, nil, false
	case f.question == nil:
	case strings.EqualFold(answer, "skip"):
		a := f.arrivalOf(*f.question)
		a.isDecided = true
		f.question = nil
		f.record(a, "left_out", "you declined it")
	case strings.EqualFold(answer, f.question.Name):
		f.confirmed, f.question = f.question, nil
	}
}

// withdrawQuestion ends a question about a machine that is no longer among those waiting.
func (f *follower) withdrawQuestion(waiting types.Review) {
	for _, asked := range []*types.ReviewRow{f.question, f.confirmed} {
		isAsked := func(row types.ReviewRow) bool { return row.MachineID == asked.MachineID }
		if asked == nil || slices.ContainsFunc(waiting.Machines, isAsked) {
			continue
		}
		f.question, f.confirmed = nil, nil
		if a := f.arrivalOf(*asked); !a.isDecided {
			f.record(a, "left_out", "it is no longer waiting in the agent")
		}
	}
}

// isConfirmed reports whether the user has just confirmed exactly these disks. The plan hash may differ, because it
// covers the hostname.
func (f *follower) isConfirmed(row types.ReviewRow) bool {
	reviewed := func(r types.ReviewRow) []any {
		return []any{r.MachineID, r.Erase, r.Used, r.Emptied, r.Relabel, r.PlanDisks, r.Concerns, r.HiddenDisks}
	}
	return f.confirmed != nil && reflect.DeepEqual(reviewed(*f.confirmed), reviewed(row))
}
