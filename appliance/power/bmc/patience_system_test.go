//go:build system

package bmc

import (
	"context"
	"io"
	"sync"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
)

// These cases use the real time limits. They only wait, so all run at once, whatever -parallel says.
//
//tier:no-qemu
func TestRealTimeLimits(t *testing.T) {
	t.Parallel()
	var cases sync.WaitGroup
	defer cases.Wait()
	run := func(name, protocol, faults string, test func(*testing.T, *rig)) {
		cases.Go(func() {
			t.Run(name+" "+protocol, func(t *testing.T) {
				r := newRig(t, protocol, faults, func(c *bmcsim.Config) { c.Delay = 30 * time.Second })
				r.patience = usualPatience()
				test(t, r)
			})
		})
	}
	soon := func(t *testing.T) context.Context {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		t.Cleanup(cancel)
		return ctx
	}

	run("never answers", "", "silent", func(t *testing.T, r *rig) {
		_, err := Open(soon(t), r.target)
		_ = expectError(t, err, KindUnreachable, "not responding")
	})
	for _, protocol := range []string{Redfish, IPMI} {
		run("takes 30 s", protocol, "slow", func(t *testing.T, r *rig) {
			must(t, r.open(t).Power(t.Context(), On))
			r.expect(t, "disk")
		})
		run("stops answering", protocol, "", func(t *testing.T, r *rig) {
			d := r.open(t)
			must(t, r.SetFaults("silent"))
			_ = expectError(t, d.Power(soon(t), On), KindUnreachable, "not responding")
		})
		run("ignores the override", protocol, "ignores-override", func(t *testing.T, r *rig) {
			_ = expectError(t, r.open(t).NetbootOnce(soon(t), ModeUEFI), KindOverride, "ignored")
		})
	}
	run("idle for over a minute", IPMI, "", func(t *testing.T, r *rig) {
		d := r.open(t)
		must(t, d.NetbootOnce(t.Context(), ModeUEFI))
		console, err := OpenConsole(t.Context(), r.target, anyMachine)
		must(t, err)
		defer console.Close()

		time.Sleep(80 * time.Second) // sessions and the valid bit last 60 s
		must(t, d.Power(t.Context(), On))
		r.expect(t, "netboot")
		expectEcho(t, console, "still there")

		must(t, r.SetFaults("silent"))
		_, err = io.ReadAll(console)
		_ = expectError(t, err, KindUnreachable, "not responding")
	})
}
