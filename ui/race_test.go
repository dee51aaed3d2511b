package ui

import (
	"runtime/debug"
	"slices"
)

// raceDetector reports whether the tests run under the race detector. With a build tag instead, the linter
// would have to compile this package and all that it imports a second time.
func raceDetector() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}
