package main

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// record is the folder with the results and logs of one tier on one source.
type record struct {
	source string
	dir    string
}

// result is what is known of a job. One that passes only when it is run again keeps its failures.
type result struct {
	Passed   bool
	Failures int
	Took     time.Duration // in its last run, with the wait for cores
}

func openRecord(o options) (record, error) {
	source, err := sourceID()
	if err != nil {
		return record{}, err
	}
	tier := o.tier
	if tier == soak {
		tier += fmt.Sprint("-", o.size)
	}
	r := record{source, filepath.Join("build", "test-results", tier, source)}
	return r, os.MkdirAll(r.dir, 0o755)
}

// sourceID names the commit and, after a plus, what differs from it. So a pass with changes that were
// never committed does not count for the commit.
func sourceID() (string, error) {
	commit, err := output("git", "rev-parse", "HEAD")
	if err != nil {
		return "", err
	}
	changed, err := output("git", "--no-optional-locks", "status", "--porcelain", "-z", "--no-renames", "--untracked-files=all")
	if err != nil {
		return "", err
	}
	id := string(commit[:12])
	if len(changed) == 0 {
		return id, nil
	}
	sum := sha256.New()
	for entry := range strings.SplitSeq(strings.TrimSuffix(string(changed), "\x00"), "\x00") {
		content, _ := os.ReadFile(entry[len("XY "):]) // it may have been deleted
		_, _ = fmt.Fprintf(sum, "%s %x\n", entry, sha256.Sum256(content))
	}
	return fmt.Sprintf("%s+%.4x", id, sum.Sum(nil)), nil
}

func (r record) file(j job, ending string) string {
	return filepath.Join(r.dir, strings.ReplaceAll(j.dir, "/", "-")+"."+j.name+ending)
}

func (r record) log(j job) string        { return r.file(j, ".log") }
func (r record) failureLog(j job) string { return r.file(j, ".failed.log") }

// result counts a file that is missing or cut short as a job that has not run.
func (r record) result(j job) (res result) {
	text, err := os.ReadFile(r.file(j, ".json"))
	if err != nil || json.Unmarshal(text, &res) != nil {
		return result{}
	}
	return res
}

// due returns the jobs that have not passed.
func (r record) due(jobs []job) []job {
	return slices.DeleteFunc(slices.Clone(jobs), func(j job) bool { return r.result(j).Passed })
}

// note stores how a job has ended.
func (r record) note(j job, passed bool, took time.Duration) error {
	res := r.result(j)
	res.Passed, res.Took = passed, took
	if passed {
		now, err := sourceID()
		if err != nil {
			return err
		}
		if now != r.source {
			return fmt.Errorf("the source has changed from %s to %s while the tests ran; git status shows how", r.source, now)
		}
	} else {
		res.Failures++
		if err := os.Rename(r.log(j), r.failureLog(j)); err != nil {
			return err
		}
	}
	text, err := json.Marshal(res)
	if err != nil {
		return err
	}
	return os.WriteFile(r.file(j, ".json"), text, 0o644)
}
