//go:build preview

package main

import "github.com/lpmos/lpmos/appliance/preview"

// The file that people copy to a running Linux has the planner in it. The boot image's agent has no use for that,
// and no room.
var printPreview = preview.Print
