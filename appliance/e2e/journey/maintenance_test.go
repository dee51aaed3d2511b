//go:build system

package journey

import (
	"fmt"
	"os"
	"syscall"
	"testing"
)

// Each node in turn is stopped, moved to another address and replaced, every time in the middle of
// installs, twenty in all. All machines come up from their disks, and no write is lost.
//
//tier:no-qemu
func TestInstallsDuringMaintenance(t *testing.T) {
	t.Parallel()
	isolated(t, func() {
		l := newSite(t, thisBuild(t)).startLoad()
		for i, h := range l.hosts {
			l.say("stop %s", h.name)
			l.interrupt(h, syscall.SIGTERM, 2)
			h.start()
			l.whole()

			l.say("move %s", h.name)
			l.interrupt(h, syscall.SIGTERM, 2)
			h.move(fmt.Sprint("10.0.0.", 11+i))
			h.start()
			l.whole()

			l.say("replace %s", h.name)
			l.interrupt(h, syscall.SIGKILL, min(3, 20-len(l.machines)))
			l.must(os.RemoveAll(h.dataDir()))
			other := l.hosts[(i+1)%3]
			other.run("lpmos node remove --yes " + h.name)
			h.join(other)
			l.whole()
		}
		l.verify()
	})
}

// move gives the host another address, for machines and nodes alike.
func (h *host) move(ip string) {
	h.s.Helper()
	h.run(fmt.Sprintf("ip addr del %[1]s/24 dev eth0; ip addr add %[2]s/24 dev eth0; sed -i s/%[1]s:/%[2]s:/ $LPMOS_CONFIG", h.ip, ip))
	h.ip = ip
}
