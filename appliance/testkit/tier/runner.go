package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// fuzzTime is what each fuzz target gets in a soak of full size.
const fuzzTime = time.Minute

// limits end a test that hangs outside every wait of its own.
var limits = map[string]time.Duration{system: 2 * time.Hour, soak: 12 * time.Hour}

// runner runs jobs and records them.
type runner struct {
	options
	record record

	pathWithoutQEMU string

	printing sync.Mutex
	out      io.Writer
}

// prepare builds what all tests need.
func (r *runner) prepare() error {
	if r.targets == "" {
		return nil
	}
	// Ctrl-C reaches make directly. If it were killed instead, it would leave half-written targets.
	cmd := exec.Command("make", append([]string{"-s"}, strings.Fields(r.targets)...)...)
	cmd.Stdout, cmd.Stderr = r.out, r.out
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("make %s: %w", r.targets, err)
	}
	return nil
}

// runAll returns an error only if it cannot go on. Failed tests are in the record.
func (r *runner) runAll(ctx context.Context, jobs []job) error {
	dir, err := os.MkdirTemp("", "lpmos-tier-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	// Some tests start their own program as another user.
	if err := os.Chmod(dir, 0o755); err != nil {
		return err
	}
	r.pathWithoutQEMU, err = hideQEMU(dir)
	if err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(runtime.NumCPU() + 2) // some are usually waiting
	builds := map[program]func() (string, error){}
	for i, j := range jobs {
		if builds[j.program] == nil {
			path := filepath.Join(dir, strconv.Itoa(i), filepath.Base(j.dir)+".test")
			builds[j.program] = sync.OnceValues(func() (string, error) { return path, r.build(ctx, j.program, path) })
		}
		built := builds[j.program]
		group.Go(func() error { return r.runOne(ctx, j, built) })
	}
	return group.Wait()
}

// hideQEMU returns a PATH on which QEMU fails, so that a test cannot pass with a wrong noQEMUMark.
func hideQEMU(dir string) (string, error) {
	script := fmt.Sprintf("#!/bin/sh\necho 'this test needs QEMU; remove its line %s' >&2\nexit 1\n", noQEMUMark)
	for _, name := range []string{"qemu-system-x86_64", "qemu-system-aarch64"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(script), 0o755); err != nil {
			return "", err
		}
	}
	return dir + ":" + os.Getenv("PATH"), nil
}

func (r *runner) build(ctx context.Context, p program, path string) error {
	how := map[kind]string{plain: "-tags=" + r.tier, fuzzing: "-fuzz=.", raced: "-race"}[p.kind]
	cmd := exec.CommandContext(ctx, "go", "test", "-c", "-vet=off", "-o", path, how, "./"+p.dir)
	if p.kind == raced {
		cmd.Env = append(os.Environ(), "CGO_ENABLED=1")
	}
	said, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("it does not build: %w\n%s", err, said)
	}
	return nil
}

func (r *runner) runOne(ctx context.Context, j job, built func() (string, error)) error {
	if ctx.Err() != nil {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(r.record.log(j)), 0o755); err != nil {
		return err
	}
	log, err := os.Create(r.record.log(j))
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }()
	path, failure := built()
	began := time.Now()
	if failure == nil {
		failure = r.execute(ctx, j, path, log)
	}
	took := time.Since(began)
	if j.kind == fuzzing {
		if err := saveFuzzInputs(j, r.record.tree); err != nil {
			return err
		}
	}
	if ctx.Err() != nil {
		return nil // it was ended, and has not failed
	}
	verdict := "passed"
	if failure != nil {
		verdict = "FAILED"
		_, _ = fmt.Fprintln(log, failure)
	}
	r.printing.Lock()
	_, _ = fmt.Fprintf(r.out, "%s %7s  %s\n", verdict, took.Round(time.Second), j)
	r.printing.Unlock()
	return r.record.note(j, failure == nil, took)
}

// execute runs a job, and says why it has not passed.
func (r *runner) execute(ctx context.Context, j job, path string, log *os.File) error {
	args, err := r.arguments(j)
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, path, append(args, "-test.v", "-test.timeout="+limits[r.tier].String())...)
	cmd.Dir = j.dir
	cmd.Env = append(cmd.Environ(), fmt.Sprint(testkit.SizeVariable, "=", r.size), "GORACE=atexit_sleep_ms=0")
	if j.noQEMU {
		cmd.Env = append(cmd.Env, "PATH="+r.pathWithoutQEMU)
	}
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Run(); err != nil || j.kind == raced {
		return err
	}
	said, err := os.ReadFile(log.Name())
	switch {
	case err != nil:
		return err
	case bytes.Contains(said, []byte("--- SKIP: ")):
		return errors.New("a skipped test has not passed")
	case !bytes.Contains(said, []byte("--- PASS: "+j.name+" ")):
		return errors.New("the test has not run")
	}
	return nil
}

func (r *runner) arguments(j job) ([]string, error) {
	only := "^" + j.name + "$"
	switch j.kind {
	case fuzzing:
		corpus, err := filepath.Abs(filepath.Join(r.record.tree.dir, "build", "fuzz", j.dir))
		return []string{"-test.run=^$", "-test.fuzz=" + only, "-test.fuzzcachedir=" + corpus, "-test.parallel=1", "-test.fuzzminimizetime=1s",
			fmt.Sprint("-test.fuzztime=", fuzzTime*time.Duration(r.size)/100)}, err
	case raced:
		return []string{fmt.Sprint("-test.short=", r.size < 100)}, nil
	default:
		return []string{"-test.run=" + only}, nil
	}
}
