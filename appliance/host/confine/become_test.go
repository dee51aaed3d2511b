package confine_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/lpmos/lpmos/appliance/host/confine"
)

// becomeAndWait gives up root while threads are being created, and stays until its input ends.
func becomeAndWait() {
	for range 20 {
		go func() {
			runtime.LockOSThread()
			select {}
		}()
	}
	fmt.Println(confine.Become(confine.User{UID: 61234, GID: 61234}))
	_, _ = io.Copy(io.Discard, os.Stdin)
}

// The child is this test binary, which is linked with C code under the race detector.
func TestEveryThreadGivesUpRoot(t *testing.T) {
	t.Parallel()
	cmd := exec.CommandContext(t.Context(), os.Args[0])
	cmd.Env, cmd.Stderr = append(os.Environ(), asChild+"=become"), os.Stderr
	_, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // killed with the test's context
	said, _ := bufio.NewReader(out).ReadString('\n')
	if became := said == "<nil>\n"; became != (os.Getuid() == 0) {
		t.Fatalf("user %d was told %q", os.Getuid(), said)
	} else if !became {
		return
	}
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", cmd.Process.Pid))
	if err != nil || len(threads) < 3 {
		t.Fatalf("it has threads %v: %v", threads, err)
	}
	for _, thread := range threads {
		is := rights(t, thread)
		const id, kept = "61234\t61234\t61234\t61234", "0000000000002400"
		for name, want := range map[string]string{"Uid": id, "Gid": id, "Groups": "", "CapEff": kept, "CapPrm": kept, "CapBnd": kept, "NoNewPrivs": "1"} {
			if is[name] != want {
				t.Errorf("%s: %s is %q, want %q", thread, name, is[name], want)
			}
		}
	}
}
