package netboot

import (
	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/lpmos/lpmos/netboot/pxe"
)

// Machines that another server boots. A network has one for all that this node has nothing
// for: telephones and switches that fetch their configuration, boards for which there is no
// loader. A machine whose address is reserved may have one of its own, and is never booted
// by this node then.

// options are those for the machine that asks: the network's, and its own.
func (r *responder) options(req request) Options {
	return r.link.Options.override(r.reserved.optionsFor(req.machine.MAC))
}

// elsewhere says whether another server boots the machine.
func (r *responder) elsewhere(req request) bool {
	if r.reserved.optionsFor(req.machine.MAC).NextServer.IsValid() {
		return true
	}
	fw := req.machine.Firmware
	if fw.ArchCode == 22 { // U-Boot on arm64: it looks for a script of its own, and asks as UEFI next
		fw = pxe.Firmware{Stage: pxe.StagePXE, Platform: "uefi", CPU: "arm64"}
	}
	return r.link.Options.NextServer.IsValid() && fw.Stage != pxe.StageIPXE && r.loader(fw) == ""
}

// bootElsewhere tells a machine who boots it. What is told and seen of it from then on is
// as of a system: it asks this node for nothing, and firmware gets option 43 if that is
// configured, which is that server's word.
func (r *responder) bootElsewhere(p *dhcpv4.DHCPv4, req *request) (note string) {
	o := r.options(*req)
	bootFrom(p, *req, o.NextServer, o.BootFile)
	if _, has := o.Custom[optVendorInfo]; has && req.machine.Firmware.Stage == pxe.StagePXE {
		p.Options[optVendorClass] = []byte("PXEClient") // whose word option 43 is (RFC 2132 section 8.4)
	}
	if req.machine.Firmware.Netboots() {
		note = " and the next server " + o.NextServer.String()
		if o.BootFile != "" {
			note += " with " + clip(o.BootFile)
		}
		req.machine.Firmware = pxe.Firmware{Stage: pxe.StageSystem, ArchCode: -1}
	}
	return note
}
