//go:build system

package journey

import (
	"strings"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// addFirewall blocks lan0, where a client then keeps asking for broadcast responses.
func (r *faultRig) addFirewall(hook, match string) {
	testkit.Need(r.T, "nft")
	r.sh("nft 'add table inet host; add chain inet host rules { type filter hook " + hook + " priority 0; }; " +
		"add rule inet host rules " + match + " drop'")
	r.Cleanup(func() { _ = r.node.network().Command("nft", "delete", "table", "inet", "host").Run() })
	r.wantUnanswered(r.discover(r.newClient(r.lan0.dhcpLAN, ""), "-B"))
}

func (r *faultRig) openFirewall(advice string) {
	r.find(advice, "sudo lpmos doctor")
	_, findings := r.doctor()
	for _, f := range findings {
		if f.ID == "firewall" {
			r.sh(strings.ReplaceAll(r.find(f.Fix, `^[^;]+`), "sudo ", ""))
			return
		}
	}
	r.Fatalf("lpmos doctor does not name the firewall: %+v", findings)
}

func (r *faultRig) mountFreezableDisk() {
	testkit.Need(r.T, "mkfs.ext4", "mount", "fsfreeze")
	r.must(shell(`truncate -s 2G "$1.img"; mkfs.ext4 -q "$1.img"; mount -o loop "$1.img" "$1"`, r.smallDisk()))
	r.Cleanup(func() { _ = shell(`umount -l "$1"`, r.smallDisk()) })
}

func (r *faultRig) freezeDisk() {
	r.must(shell(`mountpoint -q "$1" && fsfreeze -f "$1"`, r.smallDisk()))
	r.Cleanup(func() { _ = shell(`fsfreeze -u "$1"`, r.smallDisk()) }) // or the node could not be killed
	r.discover(r.newClient(r.lan0.dhcpLAN, ""))
}

func (r *faultRig) thawDisk(advice string) {
	r.find(advice, "frozen")
	r.must(shell(`fsfreeze -u "$1"`, r.smallDisk()))
}
