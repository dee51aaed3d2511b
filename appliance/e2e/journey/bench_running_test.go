//go:build system

package journey

import "github.com/lpmos/lpmos/appliance/lab"

// runningLogins are reinstalls of a running Debian. Its own disk still has much of the image, which is not sent again.
type runningLogins struct{ overSSH, byBMC, ontoBlank login }

func (b *bench) reinstallRunning(key sshKey) (l runningLogins) {
	m := b.machine
	overSSH := func(flags ...string) login {
		from := len(b.console(m.Name))
		defer b.notThroughFirmware(m.Name, from)
		return b.reinstallUntilLogin(key, append(flags, "--ssh", "debian@{address}")...)
	}
	l.overSSH = overSSH("--confirm", "1")
	bmc := b.bmcs()[0]
	b.mustCall("PUT", "/api/v1/bmc-networks", map[string]any{"network": lab.BMCNetwork, "user": lab.BMCUser, "password": lab.BMCPassword}, nil)
	b.mustCall("PUT", "/api/v1/machines/"+m.MAC+"/bmc", map[string]any{"address": bmc.Address}, nil)
	b.awaitPower(bmc, "on")
	l.byBMC = b.reinstallUntilLogin(key, "--confirm", "1", "--restart")
	l.ontoBlank = overSSH("--confirm", "2", "--disk", m.Disks[1].Serial, "--erase-others=quick")
	return l
}

func (b *bench) reinstallUntilLogin(key sshKey, flags ...string) login {
	mac := b.machine.MAC
	b.inGuest(mac, key, "systemctl is-system-running --wait; touch old-system")
	from := b.lines(b.machine.Name)
	b.run(b.overSSH(key, append([]string{"reinstall", mac, "--fast-boot", "--erase-data"}, flags...)...))
	done := b.until(b.matches("*")[0].TaskID, "completes", completed)
	reported := b.matches("*")[0].ReportedAt
	l := b.loginSince(done.Approval.At, key)
	l.toAgent, l.write, l.bytes = reported.Sub(done.Approval.At), done.FinishedAt.Sub(reported), int64(done.details().BytesDownloaded)
	b.inGuest(mac, key, "test ! -e old-system")
	for _, step := range []string{"Linux version", "Run /init", `drivers: \d+ loaded`, "has address", "reported to"} {
		b.t.Logf("%5.1f s  %s", b.waitSerial(b.machine.Name, step, from).At.Sub(done.Approval.At).Seconds(), step)
	}
	return l
}
