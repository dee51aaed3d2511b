package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// record is the folder with the results and logs of one tier. It has a subfolder for each source.key.
type record struct {
	tree   workTree
	source source
	dir    string
}

// result is what is known of a job. One that passes only when it is run again keeps its failures.
type result struct {
	Passed   bool
	Failures int
	Took     time.Duration // in its last run, with the wait for cores
	Manual   string        // the hash of the documentation that it has passed with, if it reads that
	Commit   string        // for display only: the hashes decide whether a pass counts
	Ended    time.Time
}

func openRecord(o options, tree workTree) (record, error) {
	source, err := readSource(".")
	if err != nil {
		return record{}, err
	}
	tier := o.tier
	if tier == soak {
		tier += fmt.Sprint("-", o.size)
	}
	return record{tree, source, filepath.Join(tree.dir, "build", "test-results", tier)}, nil
}

func (r record) file(j job, ending string) string {
	return r.fileUnder(r.source.key(j.dir), j, ending)
}

func (r record) fileUnder(key string, j job, ending string) string {
	return filepath.Join(r.dir, key, strings.ReplaceAll(j.dir, "/", "-")+"."+j.name+ending)
}

func (r record) log(j job) string        { return r.file(j, ".log") }
func (r record) failureLog(j job) string { return r.file(j, ".failed.log") }

// stored counts a file that is missing or cut short as a job that has not run.
func (r record) stored(key string, j job) (res result) {
	text, err := os.ReadFile(r.fileUnder(key, j, ".json"))
	if err != nil || json.Unmarshal(text, &res) != nil {
		return result{}
	}
	return res
}

// result returns what counts for the current source.
func (r record) result(j job) result {
	res := r.stored(r.source.key(j.dir), j)
	if res.Passed && res.Manual != "" && res.Manual != r.source.manual {
		return result{} // it has passed with other documentation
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
	res.Commit, res.Ended = r.tree.commit, time.Now()
	if passed {
		log, err := os.ReadFile(r.log(j))
		if err != nil {
			return err
		}
		// A whole package under the race detector may include tests of the manual, which do not say so.
		readsManual := j.kind == raced || bytes.Contains(log, []byte(testkit.ManualMark))
		if err := r.source.checkUnchanged(readsManual); err != nil {
			return err
		}
		if readsManual {
			res.Manual = r.source.manual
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
