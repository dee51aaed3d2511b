package install

import (
	"runtime"
	"syscall"
)

// backgroundNice leaves such a thread about a tenth of a core that another thread wants.
const backgroundNice = 10

// inBackground lets all other threads go first, for the rest of the goroutine's life. It is for unpacking and
// reading back: every machine further down a chain waits for the pieces that this one passes on.
func inBackground() {
	runtime.LockOSThread() // never unlocked, so the thread ends with the goroutine
	// On Linux this concerns only the calling thread. If it fails, the install is no worse off.
	_ = syscall.Setpriority(syscall.PRIO_PROCESS, 0, backgroundNice)
}
