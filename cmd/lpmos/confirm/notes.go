package confirm

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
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

// Drop removes the notes of a kind.
func (s *SharedNotes) Drop(kind string) {
	s.Order = slices.DeleteFunc(s.Order, func(n reviewNote) bool { return n.Kind == kind })
}

// Show prints the notes, and then the warnings that are about all machines.
func (s *SharedNotes) Show(w io.Writer, warnings []string) {
	if len(s.Order)+len(warnings) > 0 {
		_, _ = fmt.Fprintln(w)
	}
	s.showRows(w)
	for _, warning := range warnings {
		cli.Row(w, "WARNING", warning)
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
