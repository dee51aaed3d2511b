package netboot

import (
	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/lpmos/lpmos/netboot/pxe"
)

// A network's next server boots the devices that this node has no loader for, such as phones and
// switches, and with OnlyListed the machines that are not listed.
// A reservation or a record can name one too; this node then never boots that machine.

// options returns the network's options with the machine's own on top.
func (r *responder) options(req request) Options {
	return r.link.Options.override(r.reserved.optionsFor(req.machine.MAC))
}

// elsewhere reports whether another server boots the machine.
func (r *responder) elsewhere(req request) bool {
	if r.reserved.optionsFor(req.machine.MAC).NextServer.IsValid() {
		return true
	}
	if r.link.Options.NextServer.IsValid() && r.unlisted(req) {
		return true
	}
	fw := req.machine.Firmware
	if fw.ArchCode == 22 { // U-Boot on arm64: it looks for a script of its own, and asks as UEFI next
		fw = pxe.Firmware{Stage: pxe.StagePXE, Platform: "uefi", CPU: "arm64"}
	}
	return r.link.Options.NextServer.IsValid() && fw.Stage != pxe.StageIPXE && r.loader(fw) == ""
}

// bootElsewhere points a machine to its next server. From here on it is treated like an operating
// system: it fetches nothing from this node, and gets option 43 if that is configured.
func (r *responder) bootElsewhere(p *dhcpv4.DHCPv4, req *request) (note string) {
	o := r.options(*req)
	bootFrom(p, *req, o.NextServer, o.BootFile)
	if _, has := o.Custom[optVendorInfo]; has && req.machine.Firmware.Stage == pxe.StagePXE {
		p.Options[optVendorClass] = []byte("PXEClient") // the vendor of option 43 (RFC 2132 section 8.4)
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
