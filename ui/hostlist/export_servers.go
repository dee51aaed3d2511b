package hostlist

import (
	"fmt"
	"strings"
)

// The DHCP formats name one card of each machine: two cards that are up cannot share an address.

// withMAC returns the hosts that a DHCP server can recognise, and names the others in comments.
func (w *writer) withMAC() (hosts []Host) {
	w.WriteString("# Machines exported from LPMOS\n")
	for _, h := range w.hosts {
		if len(h.MACs) == 0 {
			fmt.Fprintf(w, "# %s has no MAC yet\n", h.Name)
			continue
		}
		hosts = append(hosts, h)
	}
	return hosts
}

func (w *writer) dnsmasq() {
	for _, h := range w.withMAC() {
		values := []string{h.MACs[0]}
		if h.Address != "" {
			values = append(values, h.IP())
		}
		// There is no way to write a name that looks like a lease time or a keyword.
		if h.Name != "ignore" && !dnsmasqExtra.MatchString(h.Name) && !meansMAC(h.Name) {
			values = append(values, h.Name)
		}
		fmt.Fprintf(w, "dhcp-host=%s\n", strings.Join(values, ","))
	}
}

func (w *writer) isc() {
	for _, h := range w.withMAC() {
		// Declarations need unique names, and two machines can share theirs.
		fmt.Fprintf(w, "host m-%s {\n  option host-name %q;\n  hardware ethernet %s;\n", strings.ReplaceAll(h.MACs[0], ":", ""), h.Name, h.MACs[0])
		if h.Address != "" {
			fmt.Fprintf(w, "  fixed-address %s;\n", h.IP())
		}
		w.WriteString("}\n")
	}
}

func (w *writer) kea() {
	type reservation struct {
		Name string `json:"hostname"`
		MAC  string `json:"hw-address"`
		IP   string `json:"ip-address,omitempty"`
	}
	all := []reservation{}
	for _, h := range w.hosts {
		if len(h.MACs) > 0 {
			all = append(all, reservation{h.Name, h.MACs[0], h.IP()})
		}
	}
	w.encode(map[string]any{"Dhcp4": map[string]any{"reservations-global": true, "reservations": all}})
}

func (w *writer) hostsFile() {
	for _, h := range w.hosts {
		switch {
		case h.Reachable == "":
			fmt.Fprintf(w, "# %s has no address yet\n", h.Name)
		case w.domain == "", strings.Contains(h.Name, "."):
			fmt.Fprintf(w, "%s\t%s\n", h.Reachable, h.Name)
		default:
			fmt.Fprintf(w, "%s\t%s.%s %[2]s\n", h.Reachable, h.Name, w.domain)
		}
	}
}

func (w *writer) zone() {
	w.WriteString("; Load this with $INCLUDE from a zone file that has the SOA and NS records.\n")
	if w.domain != "" {
		fmt.Fprintf(w, "$ORIGIN %s.\n", w.domain)
	}
	for _, h := range w.hosts {
		full := strings.Contains(h.Name, ".")
		if full {
			h.Name += "."
		}
		switch {
		case h.Reachable == "":
			fmt.Fprintf(w, "; %s has no address yet\n", h.Name)
		case full && w.domain != "" && !strings.HasSuffix(strings.ToLower("."+h.Name), "."+w.domain+"."):
			fmt.Fprintf(w, "; %s is in another domain\n", h.Name)
		case strings.Contains(h.Reachable, ":"):
			fmt.Fprintf(w, "%s\tIN\tAAAA\t%s\n", h.Name, h.Reachable)
		default:
			fmt.Fprintf(w, "%s\tIN\tA\t%s\n", h.Name, h.Reachable)
		}
	}
}
