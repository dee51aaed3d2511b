//go:build system

package journey

import "testing"

//tier:no-qemu
func TestCommandsSayWhatAPoolWillErase(t *testing.T) {
	t.Parallel()
	r := lendingRack(t, oneNode, 1)
	r.addPool(1)
	red, m := r.token("red", "holder"), r.simName(0)
	r.expect(r.lpmosAs(red, "machine", "allocate", "--for", "tests", "--until", "3d"), 0)

	r.run(r.lpmos("pool", "set", "lab", "--longest", "2h"))
	r.run(r.lpmos("machine", "set", m, "--out-of-service", "fan"))
	r.expect(r.lpmosAs(red, "machine", "extend", m), 0, "is unchanged")
	r.expect(r.lpmosAs(red, "machine", "extend", m, "--until", "1h", "--confirm", "0"), 5, "SHORTEN 1 allocation")
	r.expect(r.lpmosAs(red, "machine", "extend", m, "--until", "2s"), 0, "WARNING: this shortened")
	r.awaitMatches("is:returning", 1)
	r.expect(r.lpmos("machine", "set", m, "--in-service", "--confirm", "0"), 5, "ERASED")
	r.expect(r.lpmos("machine", "extend", m), 0, "erase is now canceled", "group red")

	r.expect(r.lpmos("machine", "reassign", m, "--user", "nobody", "--for", "builds", "--confirm", "1"), 2, `user "nobody" not found`)
	r.expect(r.lpmos("machine", "reassign", m, "--group", "blue", "--for", "builds", "--confirm", "1"), 0,
		"OS accounts stay unchanged", "from pool lab to group blue")
	r.run(r.lpmos("machine", "return", m, "--confirm", "1"))
	r.run(r.lpmos("machine", "protect", m))
	r.expect(r.lpmos("machine", "set", m, "--in-service"), 0, "ERASED")
	r.expect(r.lpmos("machine", "unprotect", m), 0, "ERASED")
	r.awaitMatches("is:free", 1)
	r.expect(r.lpmos("audit", "--kind", "allocation"), 0, "shortens", "resumed", "from red to group blue")
}
