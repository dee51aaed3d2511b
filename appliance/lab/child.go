package lab

import (
	"os/exec"
	"runtime"
	"sync"
	"syscall"
)

// dieWithParent kills a child when we die. The signal follows the thread that started the child, not
// the process, and Go ends a thread with the goroutine locked to it. So use startChild, or a locked
// goroutine that outlives the child, as in cable.start.
func dieWithParent() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}

// startChild starts a child on a thread that lives as long as the process. Any other thread could
// later be locked by a node's goroutine and exit with it, killing the child.
func startChild(cmd *exec.Cmd) error {
	result := make(chan error)
	parentThread() <- func() { result <- cmd.Start() }
	return <-result
}

var parentThread = sync.OnceValue(func() chan<- func() {
	starts := make(chan func())
	go func() {
		runtime.LockOSThread()
		for start := range starts {
			start()
		}
	}()
	return starts
})
