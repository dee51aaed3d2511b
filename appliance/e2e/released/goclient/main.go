// Command goclient records the API of the Go client at a release. It writes a test file that uses every function,
// type, field, method and constant which the client exposes, so this folder's tests compile only as long as a program
// written for that release does:
//
//	go run ./appliance/e2e/released/goclient VERSION CHECKOUT
//
// The file replaces the record of the previous release.
//
// If the release_*_test.go file no longer compiles, your change breaks such programs. Do not edit that file, but put
// the old name back. docs/development/release.md says when to record a release.
package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

const recordPrefix = "appliance/e2e/released/goclient/release_"

var versionFormat = regexp.MustCompile(`^\d+\.\d+\.\d+$`)

func main() {
	if len(os.Args) != 3 || !versionFormat.MatchString(os.Args[1]) {
		fmt.Fprintln(os.Stderr, "usage: goclient VERSION CHECKOUT, for example: goclient 0.5.0 .")
		os.Exit(2)
	}
	if err := run(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run(version, checkout string) error {
	packages, err := load(checkout)
	if err != nil {
		return fmt.Errorf("read the packages in %s: %w", checkout, err)
	}
	files, _ := filepath.Glob(recordPrefix + "*_test.go") // the pattern is valid
	if len(files) != 1 {
		return fmt.Errorf("found %d files named %s*_test.go, want one; run this at the top of the repository", len(files), recordPrefix)
	}
	previous, err := os.ReadFile(files[0])
	if err != nil {
		return err
	}
	source, err := record(version, string(previous), packages)
	if err != nil {
		return fmt.Errorf("record the API of %s: %w", version, err)
	}
	// The record of a release never changes, so an existing file is an error.
	name := recordPrefix + strings.ReplaceAll(version, ".", "_") + "_test.go"
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = file.Write(source)
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}
	return os.Remove(files[0])
}
