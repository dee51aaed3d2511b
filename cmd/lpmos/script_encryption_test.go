//go:build linux

package main

import (
	"os"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lpmos/lpmos/images/imagetest"
)

// encryptingImage is "encrypting-image FILE".
func encryptingImage(ts *testscript.TestScript, _ bool, args []string) {
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), imagetest.Encrypting(scriptT{ts: ts}), 0o600))
}
