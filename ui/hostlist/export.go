package hostlist

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// File is an exported list.
type File struct {
	Name, ContentType string
	Data              []byte
}

const plainText = "text/plain; charset=utf-8"

var exports = map[string]struct {
	name, contentType string
	write             func(*writer)
}{
	"csv":     {"machines.csv", "text/csv; charset=utf-8", (*writer).csv},
	"yaml":    {"machines.yaml", "application/yaml", (*writer).yaml},
	"json":    {"machines.json", "application/json", (*writer).json},
	"dnsmasq": {"dnsmasq-hosts.conf", plainText, (*writer).dnsmasq},
	"isc":     {"dhcpd-hosts.conf", plainText, (*writer).isc},
	"kea":     {"kea-hosts.json", "application/json", (*writer).kea},
	"hosts":   {"hosts", plainText, (*writer).hostsFile},
	"zone":    {"machines.zone", plainText, (*writer).zone},
	"ptr":     {"machines.ptr", plainText, (*writer).reverseZone},
	"ansible": {"inventory.json", "application/json", (*writer).ansible},

	"ansible-yaml": {"inventory.yaml", "application/yaml", (*writer).ansibleYAML},
}

type writer struct {
	bytes.Buffer
	hosts  []Host
	domain string
}

// Write exports hosts, whose names have to be valid host names. The domain is for hosts, zone and ptr.
func Write(format string, hosts []Host, domain string) (File, error) {
	e, ok := exports[format]
	if !ok {
		return File{}, fmt.Errorf("unknown format %.40q; use one of %s", format, strings.Join(slices.Sorted(maps.Keys(exports)), ", "))
	}
	w := &writer{hosts: hosts, domain: strings.ToLower(strings.Trim(domain, "."))}
	if domain != "" && !plain.ValidFQDN(w.domain) {
		return File{}, fmt.Errorf("invalid domain %.80q; use a name such as lab.example.com", domain)
	}
	isShort := func(h Host) bool { return !strings.Contains(h.Name, ".") }
	if format == "ptr" && domain == "" && slices.ContainsFunc(hosts, isShort) {
		return File{}, errors.New("PTR records need full names; specify the machines' domain, such as lab.example.com")
	}
	e.write(w)
	return File{e.name, e.contentType, w.Bytes()}, nil
}

func (w *writer) csv() {
	header := []string{"name", "mac", "serial", "address", "gateway", "dns", "disk", "labels", "note", "out_of_service"}
	if slices.ContainsFunc(w.hosts, func(h Host) bool { return h.BMC+h.BMCUser != "" }) {
		header = append(header, "bmc", "bmc_user")
	}
	// Programs count on the columns above, so other fields follow, and only if a host has them.
	for _, f := range fleet.RecordFields {
		if !slices.Contains(header, f.Key) && slices.ContainsFunc(w.hosts, func(h Host) bool { return f.Get(&h) != "" }) {
			header = append(header, f.Key)
		}
	}
	if slices.ContainsFunc(w.hosts, func(h Host) bool { return len(h.DHCP) > 0 }) {
		header = append(header, "dhcp_options")
	}
	if slices.ContainsFunc(w.hosts, func(h Host) bool { return len(h.OtherAddresses) > 0 }) {
		header = append(header, "other_addresses")
	}
	rows := [][]string{header}
	for _, h := range w.hosts {
		cells := map[string]string{"name": h.Name, "mac": strings.Join(h.MACs, " "), "serial": h.Serial,
			"dns": strings.Join(h.DNS, " "), "labels": joinLabels(h.Labels),
			"dhcp_options": joinLabels(h.DHCP), "other_addresses": joinLabels(h.OtherAddresses)}
		for _, f := range fleet.RecordFields {
			cells[f.Key] = f.Get(&h)
		}
		var row []string
		for _, column := range header {
			row = append(row, cells[column])
		}
		rows = append(rows, row)
	}
	_, _ = w.Write(Sheet(rows)) // a buffer cannot fail
}

// Sheet returns rows as CSV whose cells stay text in a spreadsheet.
func Sheet(rows [][]string) []byte { return writeSheet(rows, toSheet) }

// SheetWithCounts is Sheet for a file that is not imported again, so that 0 is a number and cannot mean "no".
func SheetWithCounts(rows [][]string) []byte {
	return writeSheet(rows, func(cell string) string {
		if cell == "0" {
			return cell
		}
		return toSheet(cell)
	})
}

func writeSheet(rows [][]string, protect func(string) string) []byte {
	var out bytes.Buffer
	cells := csv.NewWriter(&out)
	protected := map[string]string{} // protect is slow, and most values repeat
	for _, row := range rows {
		safe := make([]string, len(row))
		for i, value := range row {
			if _, isKnown := protected[value]; !isKnown {
				protected[value] = protect(value)
			}
			safe[i] = protected[value]
		}
		_ = cells.Write(safe) // a buffer cannot fail
	}
	cells.Flush()
	if out.Len() == utf8.RuneCount(out.Bytes()) {
		return out.Bytes()
	}
	return append([]byte("\uFEFF"), out.Bytes()...) // Excel needs it to read UTF-8
}

var plainLabel = lazyregexp.New(`^[\pL\pN._/:-]+$`)

func joinLabels(labels map[string]string) string {
	var all []string
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		value := labels[key]
		if !plainLabel.MatchString(value) {
			value = strconv.Quote(value)
		}
		all = append(all, key+"="+value)
	}
	return strings.Join(all, ",")
}

func (w *writer) yaml() {
	if len(w.hosts) == 0 {
		w.WriteString("machines: []\n")
		return
	}
	w.WriteString("machines:\n")
	for _, h := range w.hosts {
		fmt.Fprintf(w, "  - name: %s\n", yamlText(h.Name))
		cells := []cell{{"macs", "[" + yamlText(h.MACs...) + "]"}, {"serial", yamlText(h.Serial)}}
		for _, f := range fleet.RecordFields {
			cells = append(cells, cell{f.Key, yamlText(f.Get(&h))})
			switch f.Key { // in the order of JSON
			case "gateway":
				cells = append(cells, cell{"dns", "[" + yamlText(h.DNS...) + "]"})
			case "preset":
				cells = append(cells, cell{"labels", yamlPairs(h.Labels)})
			}
		}
		cells = append(cells, cell{"dhcp_options", yamlPairs(h.DHCP)}, cell{"other_addresses", yamlPairs(h.OtherAddresses)})
		for _, c := range cells {
			if c.value != `""` && c.value != "[]" && c.value != "{}" {
				fmt.Fprintf(w, "    %s: %s\n", c.name, c.value)
			}
		}
	}
}

func yamlPairs(values map[string]string) string {
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(values)) {
		pairs = append(pairs, yamlText(key)+": "+yamlText(values[key]))
	}
	return "{" + strings.Join(pairs, ", ") + "}"
}

var yamlWord = lazyregexp.New(`(?i)^(y|n|yes|no|on|off|true|false|null)$`)

// yamlText quotes whatever any YAML parser might not take for text: in YAML 1.1, a MAC can be a number.
func yamlText(values ...string) string {
	var all []string
	for _, s := range values {
		if !ipv4.MatchString(s) && (!hostName.MatchString(s) || yamlWord.MatchString(s)) {
			s = strconv.Quote(s)
		}
		all = append(all, s)
	}
	return strings.Join(all, ", ")
}

func (w *writer) json() { w.encode(map[string][]Host{"machines": append([]Host{}, w.hosts...)}) }

func (w *writer) encode(v any) {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	_ = e.Encode(v) // strings into a buffer cannot fail
}
