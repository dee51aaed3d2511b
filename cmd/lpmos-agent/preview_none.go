//go:build !preview

package main

import "github.com/lpmos/lpmos/agent/survey"

// printPreview is nil in the boot image; see preview.go.
var printPreview survey.Preview
