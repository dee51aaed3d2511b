// Command tier runs the tests of the tier system or soak: those that only its build tag brings in. It
// remembers what has passed on this source, so that a run can be ended and begun again. Run it through
// "make test-system" or "make soak".
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"syscall"
	"text/tabwriter"
	"time"
)

// The tiers, by their build tags.
const (
	system = "system"
	soak   = "soak"
)

// options say what to run. The working directory is the top of the source tree.
type options struct {
	tier    string
	subject string // a regular expression for the package or the name; case does not matter
	size    int    // of a soak, in percent
	check   bool   // run nothing, and fail unless all has passed
}

func main() {
	var o options
	flag.StringVar(&o.subject, "run", "", "run only the tests whose package or name matches")
	flag.IntVar(&o.size, "size", 100, "size of a soak, in percent")
	flag.BoolVar(&o.check, "check", false, "run nothing, and fail unless every test has passed on this source")
	flag.Parse()
	o.tier = flag.Arg(0)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, o, os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options, out io.Writer) error {
	if o.tier != system && o.tier != soak || o.size < 1 {
		return errors.New("usage: tier [-run SUBJECT] [-size PERCENT] [-check] system|soak")
	}
	subject, err := regexp.Compile("(?i)" + o.subject)
	if err != nil {
		return fmt.Errorf("RUN: %w", err)
	}
	all, err := findJobs(o.tier)
	if err != nil {
		return err
	}
	chosen := slices.DeleteFunc(slices.Clone(all), func(j job) bool { return !subject.MatchString(j.String()) })
	if len(chosen) == 0 {
		return fmt.Errorf("none of the %d tests of the tier %s matches %q", len(all), o.tier, o.subject)
	}
	rec, err := openRecord(o)
	if err != nil {
		return err
	}
	due := rec.due(chosen)
	if o.check {
		if len(due) > 0 {
			return fmt.Errorf("%d of %d tests have not passed on %s, among them %s; run make %s", len(due), len(chosen), rec.source, due[0], o.target())
		}
		return nil
	}
	_, _ = fmt.Fprintf(out, "%d tests to run on %s; %d have passed there before\n", len(due), rec.source, len(chosen)-len(due))
	err = (&runner{options: o, record: rec, out: out}).runAll(ctx, due)
	printTable(out, rec, chosen)
	_, _ = fmt.Fprintf(out, "%d of the tier's %d tests have passed on %s\n", len(all)-len(rec.due(all)), len(all), rec.source)
	left := len(rec.due(chosen))
	if err == nil && left > 0 {
		return fmt.Errorf("%d tests have not passed; make %s goes on with them", left, o.target())
	}
	return err
}

func (o options) target() string {
	if o.tier == system {
		return "test-system"
	}
	return o.tier
}

func printTable(out io.Writer, rec record, jobs []job) {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(table, "\nPACKAGE\tTEST\tTIME\tRESULT")
	for _, j := range jobs {
		r := rec.result(j)
		verdict := "not run"
		switch {
		case r.Passed && r.Failures > 0:
			verdict = fmt.Sprintf("passed in run %d; see %s", r.Failures+1, rec.failureLog(j))
		case r.Passed:
			verdict = "passed"
		case r.Failures > 0:
			verdict = "FAILED; see " + rec.failureLog(j)
		}
		_, _ = fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", j.dir, j.name, r.Took.Round(time.Second), verdict)
	}
	_ = table.Flush()
}
