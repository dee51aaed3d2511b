// Command tier runs the system or soak tests, which are the tests that only the tier's build tag enables. It records
// which tests have passed on the current source, so that an interrupted run can resume. The tests run in a copy of the
// source, so that you can keep editing. Run it through "make test-system", "make test-status" or "make soak".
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
	list    bool   // run nothing, and list what has not passed

	fullDebian string // "only" or "skip" selects by fullDebianMark
	qemu       string // "only" or "skip" selects by the lack of noQEMUMark
	targets    string // for make to build before the tests
}

// group is a set of tests that a variable of make selects or leaves out.
type group struct {
	variable string
	choice   string // "only", "skip" or empty
	contains func(job) bool
}

func (o options) groups() []group {
	return []group{
		{"FULL_DEBIAN", o.fullDebian, func(j job) bool { return j.fullDebian }},
		{"QEMU", o.qemu, func(j job) bool { return !j.noQEMU }},
	}
}

func (g group) excludes(j job) bool {
	if g.contains(j) {
		return g.choice == "skip"
	}
	return g.choice == "only"
}

func main() {
	var o options
	flag.StringVar(&o.subject, "run", "", "run only the tests whose package or name matches")
	flag.IntVar(&o.size, "size", 100, "size of a soak, in percent")
	flag.BoolVar(&o.check, "check", false, "run nothing, and fail unless every test has passed on this source")
	flag.BoolVar(&o.list, "list", false, "run nothing, and list the tests that have not passed on this source")
	flag.StringVar(&o.fullDebian, "full-debian", "", "\"only\" or \"skip\" the tests that boot a full Debian")
	flag.StringVar(&o.qemu, "qemu", "", "\"only\" or \"skip\" the tests that need QEMU")
	flag.StringVar(&o.targets, "make", "", "make targets to build before the tests")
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
		return errors.New("usage: tier [-run SUBJECT] [-full-debian only|skip] [-qemu only|skip] " +
			"[-size PERCENT] [-make TARGETS] [-check|-list] system|soak")
	}
	subject, err := regexp.Compile("(?i)" + o.subject)
	if err != nil {
		return fmt.Errorf("RUN: %w", err)
	}
	for _, g := range o.groups() {
		if !slices.Contains([]string{"", "only", "skip"}, g.choice) {
			return fmt.Errorf("%s is %q; use only or skip", g.variable, g.choice)
		}
	}
	tree, err := readWorkTree()
	if err != nil {
		return err
	}
	if !o.check && !o.list {
		leave, err := enterCopy(tree, o.tier)
		if err != nil {
			return err
		}
		defer leave()
	}
	all, err := findJobs(o.tier)
	if err != nil {
		return err
	}
	chosen := slices.DeleteFunc(slices.Clone(all), func(j job) bool { return !subject.MatchString(j.String()) })
	if len(chosen) == 0 {
		return fmt.Errorf("none of the %d tests of the tier %s matches %q", len(all), o.tier, o.subject)
	}
	for _, g := range o.groups() {
		chosen = slices.DeleteFunc(chosen, g.excludes)
		if len(chosen) == 0 {
			return fmt.Errorf("%s=%s excludes every test that matches %q", g.variable, g.choice, o.subject)
		}
	}
	rec, err := openRecord(o, tree)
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
	if o.list {
		printDue(out, rec, chosen)
		return nil
	}
	return runAndReport(ctx, &runner{options: o, record: rec, out: out}, all, chosen)
}

func runAndReport(ctx context.Context, r *runner, all, chosen []job) error {
	rec, out := r.record, r.out
	due := rec.due(chosen)
	_, _ = fmt.Fprintf(out, "%d tests to run on %s; %d have passed there before\n", len(due), rec.source, len(chosen)-len(due))
	_, _ = fmt.Fprintf(out, "They run in a copy of %s in build/tier/%s, so you can edit the work tree now.\n", rec.tree.commit, r.tier)
	if err := r.prepare(); err != nil {
		return err
	}
	err := r.runAll(ctx, due)
	printTable(out, rec, chosen)
	_, _ = fmt.Fprintf(out, "%d of the tier's %d tests have passed on %s\n", len(all)-len(rec.due(all)), len(all), rec.source)
	now, readErr := readSource(rec.tree.dir)
	if readErr == nil && (now.code != rec.source.code || now.manual != rec.source.manual) {
		_, _ = fmt.Fprintln(out, "The work tree has changed since this run began. These results do not cover the changes.")
	}
	left := len(rec.due(chosen))
	if err == nil && left > 0 {
		return fmt.Errorf("%d tests have not passed; make %s goes on with them", left, r.target())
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
