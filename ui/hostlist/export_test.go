package hostlist

import (
	"bytes"
	"encoding/csv"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"
)

var rack = []Host{
	{Name: "web-1", ID: "m-1", State: "installed", MACs: []string{"52:54:00:00:07:01"}, Address: "10.0.0.5/24", Reachable: "10.0.0.5",
		Note: "{{ 6 * 7 }}", Labels: map[string]string{"role": "web-eu", "9": "{% x %}"}},
	{Name: "db.lab.test", ID: "m-2", State: "installed", MACs: []string{"52:54:00:00:07:02"}, Reachable: "10.0.0.6"},
	{Name: "db.other.test", ID: "m-3", State: "expected", Serial: "S3", Reachable: "10.0.0.7"},
	{Name: "12h", ID: "m-4", State: "discovered", MACs: []string{"52:54:00:00:07:04"}},
	{Name: "12h", ID: "m-5", State: "discovered", MACs: []string{"52:54:00:00:07:05"}},
}

func export(t *testing.T, format string, hosts ...Host) []byte {
	t.Helper()
	file, err := Write(format, hosts, "lab.test")
	if err != nil {
		t.Fatal(err)
	}
	return file.Data
}

func TestExportsForOtherPrograms(t *testing.T) {
	t.Parallel()
	for format, parts := range map[string][]string{
		"dnsmasq": {"dhcp-host=52:54:00:00:07:01,10.0.0.5,web-1 ", "# db.other.test has no MAC", ":07:04 dhcp-host"},
		"zone":    {"$ORIGIN lab.test. web-1 IN A 10.0.0.5 db.lab.test. IN A 10.0.0.6 ; db.other.test. is in another domain"},
		"ansible": {`"role_web_eu": { "hosts": [ "web-1" ] }`, `{ "__ansible_unsafe": "{{ 6 * 7 }}" }`, `{ "__ansible_unsafe": "{% x %}" }`, `"12h_m-4", "12h_m-5"`},
	} {
		got := strings.Join(strings.Fields(string(export(t, format, rack...))), " ")
		for _, part := range parts {
			if !strings.Contains(got, part) {
				t.Errorf("%s lacks %s: %s", format, part, got)
			}
		}
	}
}

func TestAnInventoryComesBack(t *testing.T) {
	t.Parallel()
	list, err := ReadWith(export(t, "ansible-yaml", rack...), Options{})
	if err != nil || len(list.Rows) != len(rack) {
		t.Fatalf("%+v, %v", list, err)
	}
	for i, h := range rack {
		want := Host{Name: h.Name, MACs: h.MACs, Serial: h.Serial, Labels: h.Labels, Note: h.Note}
		if got := list.Rows[i].Host; !reflect.DeepEqual(got, want) {
			t.Errorf("got  %+v\nwant %+v", got, want)
		}
	}
}

// convertedCells are changed by a spreadsheet that takes them as they are.
var convertedCells = []string{"1.10", "1,10", "1,000", ".5", "5.", "12:30", "1:2:3", "3 pm", "007", "1e5", "1E-5", "12345678901234567890", "1-2", "1/2", "1 1/2",
	"3.4.25", "2024-01-02", "2024-01-02 03:04", "2024-01-02T03:04:05", "Mar-1", "dec-01", "1 Jan", "Jan 2, 2024", "TRUE", "true", "50%", "$5", "5 €", "(5)"}

func TestOnlyCellsThatWouldChangeAreMarked(t *testing.T) {
	t.Parallel()
	for _, text := range convertedCells {
		if got := toSheet(text); got != "'"+text {
			t.Errorf("%s is written as %s", text, got)
		}
	}
	for _, text := range []string{"12", "web-01", "10.0.0.5", "10.100.100.100", "10.0.0.5/24", "52:54:00:12:34:56", "10.0.0.2 10.0.0.3", "10.9.0.1:6230",
		"1234-5678-9012", "rack=1.10", "mars-1", "may", "7A", "12h", "2024-01-02T03:04:05Z"} {
		if got := toSheet(text); got != text {
			t.Errorf("%s is written as %s", text, got)
		}
	}
}

func TestAnEmptyExportIsAnEmptyList(t *testing.T) {
	t.Parallel()
	for _, format := range []string{"csv", "yaml", "json", "dnsmasq", "isc", "kea", "ansible-yaml"} {
		if list, err := ReadWith(export(t, format), Options{}); err != nil || list.Rows != nil {
			t.Errorf("%s: %+v, %v", format, list, err)
		}
	}
}

func FuzzTextComesBack(f *testing.F) {
	for _, seed := range []string{"=1+1", "'=1", "'a'", `="a"`, "@x", "-", "no", "N/A", "0012", "1.5E+11", "12.0", "#REF!", "a;=1\n+2", `"a", b=c | \`,
		"Zürich\u00a0😀", "a: b #c", "x\ndhcp-host=y", "hardware ethernet x", "was:\n52:54:00:00:07:09,eth0", "a\tb", "~", "1.10", "12:30", "'1-2", "TRUE", "{{ 6 * 7 }}"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		unprintable := func(r rune) bool { return !unicode.IsGraphic(r) && r != '\n' && r != '\t' }
		if text == "" || len(text) > 2000 || text != trim(text) || !utf8.ValidString(text) || strings.ContainsFunc(text, unprintable) {
			return // no record holds such text
		}
		line := strings.ReplaceAll(text, "\n", " ")
		h := Host{Name: "a", MACs: []string{"52:54:00:00:07:01", "52:54:00:00:07:02"}, Address: "10.0.0.5/24", Gateway: "10.0.0.1", DNS: []string{"10.0.0.2", "fd00::2"},
			Serial: line, Disk: line, Labels: map[string]string{"a.b/c.d": line, "unit": line}, Note: text, OutOfService: line, BMC: "10.9.0.1", BMCUser: line}
		for _, format := range []string{"csv", "yaml", "json"} {
			data := export(t, format, h)
			if list, err := ReadWith(data, Options{}); err != nil || len(list.Rows) != 1 || !reflect.DeepEqual(list.Rows[0].Host, h) {
				t.Errorf("%s\ncame back as %+v, %v", data, list, err)
			}
		}
		// The inventory holds less of the record, and an address that may be a lease.
		data := export(t, "ansible-yaml", Host{Name: "a", ID: "m-1", Reachable: "10.0.0.5", MACs: h.MACs, Serial: line, Labels: h.Labels, Note: text})
		want := Host{Name: "a", MACs: h.MACs, Serial: line, Labels: h.Labels, Note: text}
		if list, err := ReadWith(data, Options{UnknownAsLabels: true}); err != nil || len(list.Rows) != 1 || !reflect.DeepEqual(list.Rows[0].Host, want) {
			t.Errorf("%s\ncame back as %+v, %v", data, list, err)
		}
		rows, err := csv.NewReader(bytes.NewReader(export(t, "csv", h))).ReadAll()
		if err != nil || slices.ContainsFunc(rows[1], func(c string) bool { return strings.ContainsAny(c[:1], "=+-@") }) {
			t.Errorf("a spreadsheet would run %q (%v)", rows, err)
		}
	})
}

var bondedHost = Host{Name: "kvm-1", MACs: []string{"52:54:00:00:08:01", "52:54:00:00:08:02", "52:54:00:00:08:03"},
	Address: "10.0.0.8/24", Gateway: "10.0.0.254", BondMACs: "52:54:00:00:08:01 52:54:00:00:08:02",
	OtherAddresses: map[string]string{"52:54:00:00:08:03": "10.1.0.8"},
	DHCP:           map[string]string{"router": "{gateway}", "dns": "10.0.0.2+10.0.0.3", "domain": "lab.test"}}

func TestDHCPExportsHaveBondsAndOptions(t *testing.T) {
	t.Parallel()
	for format, counts := range map[string]map[string]int{
		"dnsmasq": {"08:01,52:54:00:00:08:02,set:m-525400000801,10.0.0.8,kvm-1": 1, "router,10.0.0.254": 1, "10.1.0.8,kvm-1": 1},
		"isc":     {"fixed-address 10.0.0.8;": 2, "routers 10.0.0.254;": 2, "servers 10.0.0.2, 10.0.0.3;": 3, `name "lab.test";`: 3},
		"kea":     {`"10.0.0.8"`: 2, `"10.0.0.254"`: 2, `"10.1.0.8"`: 1, `"ip-reservations-unique": false`: 1},
	} {
		got := string(export(t, format, bondedHost))
		for part, count := range counts {
			if strings.Count(got, part) != count {
				t.Errorf("%s should have %s %d times: %s", format, part, count, got)
			}
		}
	}
}

func TestANameIsNeverExportedAsAnAddress(t *testing.T) {
	t.Parallel()
	h := Host{Name: "10.0.0.21", ID: "m-1", MACs: []string{"52:54:00:00:07:01"}, Reachable: "10.0.0.5"}
	for _, format := range []string{"dnsmasq", "isc", "kea", "hosts", "zone", "ansible"} {
		got := strings.ReplaceAll(string(export(t, format, h)), "10.0.0.21_m-1", "")
		if strings.Contains(got, h.Name) {
			t.Errorf("%s: %s", format, got)
		}
	}
	h.Reachable = h.Name
	if got := export(t, "ansible", h); bytes.Contains(got, []byte("_m-1")) {
		t.Errorf("a machine that is named after its own address has another alias: %s", got)
	}
	if got := export(t, "ansible", Host{Name: "167772181", ID: "m-1"}); bytes.Contains(got, []byte(`"167772181"`)) {
		t.Errorf("Ansible would connect to 10.0.0.21: %s", got)
	}
}
