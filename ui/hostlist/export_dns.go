package hostlist

import (
	"fmt"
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
		switch {
		case h.Reachable == "":
			_, _ = fmt.Fprintf(w, "; %s has no address yet\n", h.Name)
		case full && w.domain != "" && !strings.HasSuffix(strings.ToLower("."+h.Name), "."+w.domain+"."):
			_, _ = fmt.Fprintf(w, "; %s is in another domain\n", h.Name)
		case strings.Contains(h.Reachable, ":"):
			_, _ = fmt.Fprintf(w, "%s\tIN\tAAAA\t%s\n", h.Name, h.Reachable)
		default:
			_, _ = fmt.Fprintf(w, "%s\tIN\tA\t%s\n", h.Name, h.Reachable)
		}
	}
}
