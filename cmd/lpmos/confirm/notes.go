package confirm

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/types"
)

// SharedNotes collects notes on machines, so that one that forty of them share is printed once.
type SharedNotes struct {
	Order    []reviewNote
	Machines map[reviewNote][]string
}

type reviewNote struct{ Kind, Text string }

func (s *SharedNotes) Add(kind, text, machine string) {
	if s.Machines == nil {
		s.Machines = map[reviewNote][]string{}
	}
	n := reviewNote{kind, text}
	if s.Machines[n] == nil {
		s.Order = append(s.Order, n)
	}
	s.Machines[n] = append(s.Machines[n], machine)
}

// AddWarnings adds the warnings of a machine in a review.
func (s *SharedNotes) AddWarnings(m types.ReviewRow) {
	for _, warning := range m.Warnings {
		s.Add(warningLabel(warning, m.Notices), warning, m.Name)
	}
}

// warningLabel tells routine notes from real warnings. The API lists both as warnings, with their levels in notices.
func warningLabel(warning string, notices []types.Notice) string {
	isRoutine := func(n types.Notice) bool { return n.Text == warning && n.Level == types.NoticeRoutine }
	if slices.ContainsFunc(notices, isRoutine) {
		return "NOTE"
	}
	return "WARNING"
}

// Drop removes the notes of a kind.
func (s *SharedNotes) Drop(kind string) {
	s.Order = slices.DeleteFunc(s.Order, func(n reviewNote) bool { return n.Kind == kind })
}

// Show prints the notes, and then the warnings that are about all machines. notices has their levels.
func (s *SharedNotes) Show(w io.Writer, warnings []string, notices ...types.Notice) {
	if len(s.Order)+len(warnings) > 0 {
		_, _ = fmt.Fprintln(w)
	}
	s.showRows(w)
	for _, warning := range warnings {
		cli.Row(w, warningLabel(warning, notices), warning)
	}
}

// ShowFirst prints the notes above a review.
func (s *SharedNotes) ShowFirst(w io.Writer) {
	s.showRows(w)
	if len(s.Order) > 0 {
		_, _ = fmt.Fprintln(w)
	}
}

func (s *SharedNotes) showRows(w io.Writer) {
	for _, n := range s.Order {
		cli.Row(w, n.Kind, strings.Join(s.Machines[n], ", ")+": "+n.Text)
	}
}
