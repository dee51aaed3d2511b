package lab

import (
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestEveryResetBeginsTheSelfTestAnew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, qemu := net.Pipe()
		start, commands := time.Now(), make(chan string, 16)
		go func() {
			defer close(commands)
			for in := json.NewDecoder(qemu); ; {
				var request struct {
					Execute string
					ID      int
				}
				if in.Decode(&request) != nil {
					return
				}
				commands <- fmt.Sprint(request.Execute, " at ", time.Since(start))
				_, _ = fmt.Fprintf(qemu, `{"id": %d, "return": {}}`, request.ID)
			}
		}()
		g := &guest{m: Machine{SelfTestSeconds: 120}, now: time.Now, say: func(string, ...any) {}}
		control, err := newQMP(ours, g.event)
		if err != nil {
			t.Fatal(err)
		}
		g.run = &qemuRun{qmp: control}
		// The second and the fourth are SeaBIOS's own, before the machine is stopped and after it goes on.
		for _, at := range []time.Duration{0, time.Second, time.Minute, 181 * time.Second} {
			time.Sleep(time.Until(start.Add(at)))
			g.event("RESET", "guest-reset")
		}
		time.Sleep(time.Hour)
		control.close()
		var got []string
		for command := range commands {
			got = append(got, command)
		}
		if want := []string{"qmp_capabilities at 0s", "stop at 0s", "stop at 1m0s", "cont at 3m0s"}; !slices.Equal(got, want) {
			t.Errorf("QEMU is told %q, want %q", got, want)
		}
	})
}
