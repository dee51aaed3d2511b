package netboot

import (
	"net/netip"

	"github.com/lpmos/lpmos/netboot/event"
)

// dropLog collects the requests that got no response.
type dropLog struct{}

func newDropLog(*event.Log, Config) *dropLog { return &dropLog{} }

// drop counts an unanswered packet. With a text, it also logs it and records an event.
func (r *responder) drop(req request, reason, text string) (reply, bool) {
	r.stats.add("dhcp.drop." + reason)
	if text != "" {
		r.warn(req, "DHCP request not answered", "reason", reason)
		r.record(req, text)
	}
	return reply{}, false
}

// dropForeign drops a request from a network that is not served, or another node's probe.
func (r *responder) dropForeign(req request, _ bool) (reply, bool) {
	return r.drop(req, "another network", "")
}

// dropTFTP counts a TFTP request from a network that is not served.
func (s *Server) dropTFTP(link, netip.Addr) { s.stats.add("tftp.refused.another network") }
