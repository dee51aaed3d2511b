package stall

import (
	"fmt"
	"slices"
	"time"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// Installer is a profile that was handed a disk, and whose system has not reported yet.
type Installer struct {
	Profile string
	Since   time.Time
	Answers []string // the files that bring it its answers
	Reports bool     // its answers have it report
}

// installerStart returns the place of the script that started the installer, or -1 if this node no
// longer knows of it or the machine has been told to start something else since.
func (l evidence) installerStart() int {
	for i, s := range slices.Backward(l.seen) {
		if s.Step != event.StepScript || s.Action == pxe.BootLocal {
			continue
		}
		if s.Action == pxe.BootProfile {
			return i
		}
		break
	}
	return -1
}

// answersNotAsked finds an installer that was started and never came for its answers.
func (l evidence) answersNotAsked() (event.Stall, bool) {
	installer, start := l.state.Installer, l.installerStart()
	if installer == nil || len(installer.Answers) == 0 || start < 0 {
		return event.Stall{}, false
	}
	last := l.seen[start]
	for _, s := range l.seen[start+1:] {
		if s.Step == event.StepServed && slices.Contains(installer.Answers, s.File) {
			return event.Stall{}, false
		}
		if s.Kind == event.KindHTTP || s.Kind == event.KindTFTP {
			last = s
		}
	}
	downloading := last.Step == event.StepAsked
	if downloading || l.since(last) < answersTime {
		return event.Stall{}, false
	}
	return event.Stall{ID: "answers-not-asked", Since: last.At,
		Text: fmt.Sprintf("the installer from boot profile %s has not downloaded its answer file after %s", installer.Profile, event.Duration(l.since(last))),
		Hint: "check the console: the installer may be using the wrong NIC, missing a driver, out of memory or waiting for input. To start over, boot the machine into the agent"}, true
}

// installerSilent finds an installer whose system should have reported by now.
func (l evidence) installerSilent() (event.Stall, bool) {
	installer := l.state.Installer
	if installer == nil || !installer.Reports {
		return event.Stall{}, false
	}
	told, toDisk, _ := l.told()
	restarted := toDisk && told.At.After(installer.Since)
	switch {
	case restarted && l.since(told) >= diskMost:
		return event.Stall{ID: "installer-silent", Since: told.At,
			Text: fmt.Sprintf("rebooted to the local disk after running the installer from boot profile %s, but the OS has not reported its first boot after %s", installer.Profile, event.Duration(l.since(told))),
			Hint: "check the console: the installer may not have finished, the firmware may not detect the disk, or the OS may have no network connection"}, true
	case !restarted && l.now.Sub(installer.Since) >= installerTime:
		return event.Stall{ID: "installer-silent", Since: installer.Since,
			Text: fmt.Sprintf("the installer from boot profile %s started %s ago, but the OS has not reported its first boot", installer.Profile, event.Duration(l.now.Sub(installer.Since))),
			Hint: "check the console: the installer may be waiting for input, or unable to reach its package mirror or find the approved disk. To start over, boot the machine into the agent"}, true
	}
	return event.Stall{}, false
}
