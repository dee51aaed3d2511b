// Command goclient records the API of the Go client at a release. It writes a test file that uses every function,
// type, field, method and constant which the client exposes, so this folder's tests compile only as long as a program
// written for that release does:
//
//	go run ./appliance/e2e/released/goclient VERSION CHECKOUT
//
// The file omits the checks that an earlier record already has.
//
// If a release_*_test.go file no longer compiles, your change breaks such programs. Do not edit that file. Put the old
// name back as an alias or a wrapper in the deprecated.go of its package. docs/development/release.md says when to add
// a file.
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
	source, err := record(version, packages)
	if err != nil {
		return fmt.Errorf("record the API of %s: %w", version, err)
	}
	known, err := recordedChecks()
	if err != nil {
		return err
	}
	source, err = known.add(string(source))
	if err != nil {
		return fmt.Errorf("remove the repeated checks of %s: %w", version, err)
	}
	// The record of a release never changes, so an existing file is an error.
	name := recordPrefix + strings.ReplaceAll(version, ".", "_") + "_test.go"
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = file.Write(source)
	return errors.Join(err, file.Close())
}

func recordedChecks() (checks, error) {
	known := checks{}
	files, _ := filepath.Glob(recordPrefix + "*_test.go") // the pattern is valid
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		if _, err := known.add(string(source)); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
	}
	return known, nil
}
