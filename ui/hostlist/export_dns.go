package hostlist

import (
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
)

func (w *writer) hostsFile() {
	for _, h := range w.hosts {
		switch {
		case h.Reachable == "":
			_, _ = fmt.Fprintf(w, "# %s has no address yet\n", h.Name)
		case fleet.LooksLikeAddress(h.Name):
			w.printf("# machine %s skipped: its name looks like an IP address\n", h.ID)
		case w.domain == "", strings.Contains(h.Name, "."):
			_, _ = fmt.Fprintf(w, "%s\t%s\n", h.Reachable, h.Name)
		default:
			_, _ = fmt.Fprintf(w, "%s\t%s.%s %[2]s\n", h.Reachable, h.Name, w.domain)
		}
	}
}

func (w *writer) zone() {
	w.WriteString("; Load this with $INCLUDE from a zone file that has the SOA and NS records.\n")
	if w.domain != "" {
		_, _ = fmt.Fprintf(w, "$ORIGIN %s.\n", w.domain)
	}
	for _, h := range w.hosts {
		if fleet.LooksLikeAddress(h.Name) {
			w.printf("; machine %s skipped: its name looks like an IP address\n", h.ID)
			continue
		}
		full := strings.Contains(h.Name, ".")
		if full {
			h.Name += "."
		}
		addresses := h.dnsAddresses()
		switch {
		case len(addresses) == 0:
			_, _ = fmt.Fprintf(w, "; %s has no address yet\n", h.Name)
		case full && w.domain != "" && !strings.HasSuffix(strings.ToLower("."+h.Name), "."+w.domain+"."):
			_, _ = fmt.Fprintf(w, "; %s is in another domain\n", h.Name)
			continue
		}
		for _, addr := range addresses {
			kind := "A"
			if addr.Is6() {
				kind = "AAAA"
			}
			_, _ = fmt.Fprintf(w, "%s\tIN\t%s\t%s\n", h.Name, kind, addr)
		}
	}
}

// reverseZone has absolute names, so one file serves every reverse zone of the machines' networks.
func (w *writer) reverseZone() {
	w.WriteString("; Load this with $INCLUDE from each reverse zone file, which has the SOA and NS records.\n")
	for _, h := range w.hosts {
		if fleet.LooksLikeAddress(h.Name) {
			w.printf("; machine %s skipped: its name looks like an IP address\n", h.ID)
			continue
		}
		if !strings.Contains(h.Name, ".") {
			h.Name += "." + w.domain
		}
		for _, addr := range h.dnsAddresses() {
			_, _ = fmt.Fprintf(w, "%s\tIN\tPTR\t%s.\n", reverseName(addr), h.Name)
		}
	}
}

func (h Host) dnsAddresses() (all []netip.Addr) {
	for _, text := range []string{h.Reachable, h.IPv6} {
		if addr, err := netip.ParseAddr(text); err == nil {
			all = append(all, addr)
		}
	}
	return slices.Compact(all)
}

// reverseName is the owner of an address's PTR record (RFC 1035, section 3.5; RFC 3596, section 2.5).
func reverseName(addr netip.Addr) string {
	labels, suffix := strings.Split(addr.String(), "."), ".in-addr.arpa."
	if addr.Is6() {
		labels, suffix = strings.Split(hex.EncodeToString(addr.AsSlice()), ""), ".ip6.arpa."
	}
	slices.Reverse(labels)
	return strings.Join(labels, ".") + suffix
}
