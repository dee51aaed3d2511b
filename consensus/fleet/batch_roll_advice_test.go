package fleet

import "testing"

func TestAFailedMemberIsUnprotectedBeforeItsRetry(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	r.expect("", 0)
	r.netboot(0)
	r.writeDisk("b-0", diskBroke)
	r.netboot(0)
	r.must(ProtectMachine{MachineID: "m0", Protected: true})
	r.expect(StopProtected, 0)
	b := r.s.Batch("b")
	for _, line := range r.s.FixCommands(b, b.Stopped()) {
		r.runPrinted(line, 0)
	}
	r.expect("", 0)
}
