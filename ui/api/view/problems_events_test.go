package view

import (
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestEveryKindOfProblemIsInTheList(t *testing.T) {
	t.Parallel()
	source, err := os.ReadFile("../types/attention.go")
	if err != nil {
		t.Fatal(err)
	}
	declared := regexp.MustCompile(`ProblemKind = "(\w+)"`).FindAllStringSubmatch(string(source), -1)
	if len(declared) != len(problemKinds) {
		t.Errorf("%d kinds are declared, but problemKinds has %d", len(declared), len(problemKinds))
	}
	for _, match := range declared {
		if kindIndex(types.ProblemKind(match[1])) < 0 {
			t.Errorf("problemKinds lacks %s", match[1])
		}
	}
}

func TestOnlyFailuresWithAnEventSendNoOther(t *testing.T) {
	t.Parallel()
	ownEvents := map[types.ProblemKind]string{types.ProblemFailed: "audit:task.failed", types.ProblemHeld: "audit:machine.held",
		types.ProblemDegraded: "audit:machine.disk_lost", types.ProblemUserData: "audit:task.user_data_failed"}
	failures := (&fleet.Webhook{Events: []string{"failures"}}).Choice()
	m := &fleet.Machine{Power: fleet.Power{Problem: &fleet.PowerProblem{}}}
	var l Presenter
	for _, group := range problemKinds {
		if got, want := l.needsNoEvent(group.Kind, m, nil), slices.Contains(failures, ownEvents[group.Kind]); got != want {
			t.Errorf("%s: needsNoEvent is %t, want %t", group.Kind, got, want)
		}
	}
	if l.needsNoEvent(types.ProblemFailed, m, &fleet.Task{Status: wire.StatusInstalling}) {
		t.Error("a power loss during an install sends no event")
	}
}
