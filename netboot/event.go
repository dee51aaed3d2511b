package netboot

import (
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// recordStep records a DHCP event. file is what the machine was told to load.
func (r *responder) recordStep(req request, step event.Step, file, text string) {
	fw := req.machine.Firmware
	ev := event.Event{At: r.now(), MAC: req.machine.MAC, Kind: event.KindDHCP, Addr: req.client, Text: text,
		Step: step, Stage: fw.Stage, Platform: fw.Platform, UUID: req.machine.sameUUID(), File: file}
	if file == "" && fw.Netboots() && fw.Stage != pxe.StageIPXE && r.loader(fw) == "" {
		ev.End, ev.Firmware = event.EndNoLoader, fw.String()
	}
	if r.unlisted(req) { // without a step, nobody waits for the next one
		ev.Step, ev.Text = "", text+" ("+notListed+")"
	}
	r.events.Add(ev)
}

// noAddress drops a DISCOVER because no address is free.
func (r *responder) noAddress(req request, why string) (reply, bool) {
	r.warn(req, "DHCP request not answered: no free addresses", "why", why)
	fw := req.machine.Firmware
	r.events.Add(event.Event{At: r.now(), MAC: req.machine.MAC, Kind: event.KindDHCP, Text: "requested an address, but there are no free addresses in " + r.poolName(),
		Step: event.StepDiscover, Stage: fw.Stage, Platform: fw.Platform, UUID: req.machine.sameUUID(), End: event.EndNoAddress})
	return r.drop(req, "no address left", "")
}

// recordElsewhere records that a netbooting machine took an offer from outside the cluster.
func (r *responder) recordElsewhere(req request) {
	if fw := req.machine.Firmware; fw.Netboots() && !slices.Contains(nodeAddrs(r.peers), req.serverID) {
		r.events.Add(event.Event{At: r.now(), MAC: req.machine.MAC, Kind: event.KindDHCP, Text: "accepted the address that " + req.serverID.String() + " offered",
			Step: event.StepElsewhere, Stage: fw.Stage, Platform: fw.Platform, UUID: req.machine.sameUUID(), Server: req.serverID})
	}
}

// recordBeside records the address that a machine took from the main server, in mode proxy.
func (r *responder) recordBeside(req request) {
	if !req.serverID.IsValid() {
		return // it had the address before
	}
	r.events.SetAddr(req.machine.MAC, req.requested)
	fw := req.machine.Firmware
	r.events.Add(event.Event{At: r.now(), MAC: req.machine.MAC, Kind: event.KindDHCP, Addr: req.requested, Text: "accepted address " + req.requested.String() + " from DHCP server " + req.serverID.String(),
		Step: event.StepBeside, Stage: fw.Stage, Platform: fw.Platform, UUID: req.machine.sameUUID(), Server: req.serverID})
}

func proxyStep(kind dhcpv4.MessageType) event.Step {
	if kind == dhcpv4.MessageTypeOffer {
		return event.StepProxy
	}
	return event.StepProxyAck
}

// isOptional reports whether a file is missing on purpose, or one that shim, GRUB or U-Boot only probe
// for.
func isOptional(name string) bool {
	name = strings.TrimPrefix(strings.TrimLeft(name, "/"), "boot/")
	return name == pxe.LoaderNone || name == "boot.scr.uimg" || strings.HasPrefix(name, "dtb/") || strings.HasPrefix(name, "revocations") || strings.HasPrefix(name, "shim_certificate") ||
		(strings.HasPrefix(name, "grub/x86_64-efi/") || strings.HasPrefix(name, "grub/arm64-efi/")) && strings.HasSuffix(name, ".lst")
}

// recordMissing records a request for a file that this node does not have, unless the loader was
// only probing for it.
func recordMissing(events *event.Log, now time.Time, over event.Kind, from netip.Addr, name string) {
	if name = clip(hidePath(strings.TrimLeft(name, "/"))); !isOptional(name) {
		events.Add(event.Event{At: now, MAC: events.MACAt(from), Kind: over, Addr: from, Step: event.StepMissing, File: name,
			Text: "requested " + name + " over " + strings.ToUpper(string(over)) + ": not found"})
	}
}

// watched serves a boot file and, if the client is known, records events: one pair per range request.
func (h *bootHTTP) watched(w http.ResponseWriter, r *http.Request, name, waited string, size int64, serve func(http.ResponseWriter)) {
	from := peer(r)
	mac := h.events.MACAt(from)
	if mac == "" || r.Method != http.MethodGet {
		serve(w)
		return
	}
	scheme := "HTTP"
	if r.TLS != nil {
		scheme = "HTTPS"
	}
	ev := event.Event{MAC: mac, Kind: event.KindHTTP, Addr: from, File: strings.TrimLeft(name, "/"), Size: size}
	ev.At, ev.Step, ev.Text = h.now(), event.StepAsked, "is downloading "+ev.File+" over "+scheme+waited
	h.events.Add(ev)
	counted := &countedWriter{ResponseWriter: w}
	serve(counted)
	ev.At, ev.Bytes = h.now(), counted.n
	switch {
	case counted.status == http.StatusNotModified || counted.status >= 400:
		return
	case counted.n < counted.whole(size):
		ev.Step, ev.End = event.StepStopped, event.EndHungUp
		ev.Text = fmt.Sprintf("stopped downloading %s over %s after %d bytes", ev.File, scheme, counted.n)
	default:
		h.scripts.loaders.Fetched(mac, ev.File, event.KindHTTP, ev.At)
		ev.Step = event.StepServed
		ev.Text = fmt.Sprintf("downloaded %s over %s (%d bytes)", ev.File, scheme, counted.n)
	}
	h.events.Add(ev)
}

// countedWriter counts the bytes of a response without defeating sendfile.
type countedWriter struct {
	http.ResponseWriter
	status int
	n      int64
}

func (c *countedWriter) WriteHeader(status int) {
	c.status = status
	c.ResponseWriter.WriteHeader(status)
}

func (c *countedWriter) Write(b []byte) (int, error) {
	n, err := c.ResponseWriter.Write(b)
	c.n += int64(n)
	return n, err
}

// ReadFrom implements io.ReaderFrom.
func (c *countedWriter) ReadFrom(r io.Reader) (int64, error) {
	n, err := io.Copy(c.ResponseWriter, r)
	c.n += n
	return n, err
}

// Unwrap is for http.ResponseController.
func (c *countedWriter) Unwrap() http.ResponseWriter { return c.ResponseWriter }

// whole is the length of the response according to its header.
func (c *countedWriter) whole(size int64) int64 {
	if n, err := strconv.ParseInt(c.Header().Get("Content-Length"), 10, 64); err == nil {
		return n
	}
	return size
}
