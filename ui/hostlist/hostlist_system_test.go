//go:build system

package hostlist

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

//tier:no-qemu
func TestOtherProgramsReadTheExports(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ format, before, after, command, want string }{
		{"dnsmasq", "", "", "dnsmasq --test -C list", "syntax check OK"},
		{"isc", "", "", "dhcpd -t -cf list", ""},
		{"kea", "", "", "kea-dhcp4 -t list", ""},
		// The debug module runs on this host and connects to nothing.
		{"ansible", "#!/bin/sh\ncat <<'END'\n", "END\n", "ansible -i list role_web_eu -c local -m debug -a msg={{lpmos_note}}{{lpmos_labels}}", "{{ 6 * 7 }}"},
		{"ansible-yaml", "", "", "ansible -i list role_web_eu -c local -m debug -a msg={{lpmos_note}}{{lpmos_labels}}", "{{ 6 * 7 }}"},
	} {
		dir, args := t.TempDir(), strings.Fields(c.command)
		testkit.Need(t, args[0])
		mode := os.FileMode(0o600)
		if strings.HasPrefix(c.before, "#!") {
			mode = 0o700
		}
		if err := os.WriteFile(filepath.Join(dir, "list"), []byte(c.before+string(export(t, c.format, append([]Host{bondedHost}, rack...)...))+c.after), mode); err != nil {
			t.Fatal(err)
		}
		cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "HOME="+dir, "KEA_LOCKFILE_DIR="+dir, "LC_ALL=C.UTF-8")
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), c.want) || strings.Contains(string(out), "[WARNING]") {
			t.Errorf("%s: %v\n%s", c.command, err, out)
		}
	}
}

//tier:no-qemu
func TestBINDLoadsTheDNSExports(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "named-checkzone")
	hosts := []Host{
		{Name: "both", Reachable: "10.0.0.5", IPv6: "2001:db8::5"},
		{Name: "six.lab.test", Reachable: "2001:db8::6", IPv6: "2001:db8::6"},
		{Name: "far", Reachable: "10.9.0.7"},
		{Name: "new"},
	}
	reverse6 := strings.Repeat(".0", 23) + ".8.b.d.0.1.0.0.2.ip6.arpa."
	for _, c := range []struct {
		format, zone string
		want         []string
	}{
		{"zone", "lab.test", []string{
			"both.lab.test. A 10.0.0.5", "both.lab.test. AAAA 2001:db8::5", "far.lab.test. A 10.9.0.7", "six.lab.test. AAAA 2001:db8::6",
		}},
		{"ptr", "0.0.10.in-addr.arpa", []string{"5.0.0.10.in-addr.arpa. PTR both.lab.test."}},
		{"ptr", "8.b.d.0.1.0.0.2.ip6.arpa", []string{"5" + reverse6 + " PTR both.lab.test.", "6" + reverse6 + " PTR six.lab.test."}},
	} {
		dir := t.TempDir()
		zone := "$TTL 60\n@ SOA ns.example. root.example. 1 1h 1h 1w 60\n@ NS ns.example.\n$INCLUDE machines\n"
		for name, data := range map[string][]byte{"zone": []byte(zone), "machines": export(t, c.format, hosts...)} {
			if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		cmd := exec.CommandContext(t.Context(), "named-checkzone", "-i", "local", "-D", c.zone, "zone")
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		var got []string
		for line := range strings.Lines(string(out)) {
			if f := strings.Fields(line); len(f) == 5 && f[2] == "IN" && f[3] != "NS" {
				got = append(got, f[0]+" "+f[3]+" "+f[4])
			}
		}
		if err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: %v\n%s", c.zone, err, out)
		}
	}
}

//tier:no-qemu
func TestTheLongestListComesBack(t *testing.T) {
	hosts := make([]Host, maxHosts)
	for i := range hosts {
		hosts[i] = Host{Name: fmt.Sprint("web-", i), ID: fmt.Sprint("m-", i), State: "installed", MACs: []string{fmt.Sprintf("52:54:00:00:%02x:%02x", i/256, i%256)}, Serial: fmt.Sprint("S", i),
			Address: fmt.Sprintf("10.0.%d.%d/8", i/256, i%256), Gateway: "10.1.0.1", Labels: map[string]string{"role": "web", "rack": "r7", "unit": "12"}}
	}
	for _, format := range []string{"csv", "yaml", "json", "dnsmasq", "isc", "kea", "ansible-yaml"} {
		t.Run(format, func(t *testing.T) {
			list, err := ReadWith(export(t, format, hosts...), Options{})
			if err != nil || len(list.Rows) != maxHosts || list.Rows[maxHosts-1].Name != hosts[maxHosts-1].Name {
				t.Errorf("the list did not come back: %v", err)
			}
		})
	}
}

//tier:no-qemu
func TestLongNestedLists(t *testing.T) {
	for _, c := range []struct{ start, host string }{
		{"workers:\n", "- name: n%d\n  nics: [{mac: '%s'}]\n"},
		{"", "n%d:\n  nics:\n  - mac: %s\n"},
		{"", "---\napiVersion: x/v1\nkind: Host\nmetadata:\n  name: n%d\nspec:\n  bootMACAddress: %s\n"},
	} {
		text := []byte(c.start)
		for i := range maxHosts {
			text = fmt.Appendf(text, c.host, i, fmt.Sprintf("52:54:00:00:%02x:%02x", i/256, i%256))
		}
		list, err := ReadWith(text, Options{})
		if err != nil || len(list.Rows) != maxHosts || list.Rows[maxHosts-1].MACs == nil {
			t.Errorf("%q: %v", c.host, err)
		}
	}
}

//tier:no-qemu
func TestCellsSurviveASpreadsheet(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "soffice")
	var hosts []Host
	for i, text := range convertedCells {
		hosts = append(hosts, Host{Name: fmt.Sprint("web-", i), Serial: text, Note: text})
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "list.csv"), export(t, "csv", hosts...), 0o600); err != nil {
		t.Fatal(err)
	}
	// The filter is for commas, UTF-8 and American English, and detects dates and times.
	cmd := exec.CommandContext(t.Context(), "soffice", "--headless", "--infilter=CSV:44,34,76,1,,1033,false,true", "--convert-to", "xlsx", "list.csv")
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "HOME="+dir)
	out, err := cmd.CombinedOutput()
	saved, readErr := os.ReadFile(filepath.Join(dir, "list.xlsx"))
	if err != nil || readErr != nil {
		t.Fatalf("%v, %v\n%s", err, readErr, out)
	}
	list, err := ReadWith(saved, Options{})
	if err != nil || len(list.Rows) != len(hosts) {
		t.Fatalf("%+v, %v", list, err)
	}
	for i, row := range list.Rows {
		if row.Serial != hosts[i].Serial || row.Note != hosts[i].Note {
			t.Errorf("%s came back as %+v", hosts[i].Note, row)
		}
	}
}

//tier:no-qemu
func TestLimits(t *testing.T) {
	aliases := "a: &a " + strings.Repeat("x", 30_000) + "\nb: &b [" + strings.Repeat("*a,", 500) + "]\nhosts:\n" + strings.Repeat("- disk: *b\n", 1000)
	for _, c := range []listCase{
		{"hosts", "serial\n" + strings.Repeat("S\n", maxHosts+1), "", "more than 20000 hosts"},
		{"aliases", aliases, "", "too many values"},
		{"deep YAML", "- " + strings.Repeat("[", 60_000), "", "invalid YAML"},
		{"YAML values", "- [" + strings.Repeat("1,", 4_000_000), "", "too many values"},
		{"JSON values", "[\n" + strings.Repeat("1,", 4_000_000), "", "too many values"},
		{"columns", "mac,name\n" + strings.Repeat("x,", 4_000_000), "2 !257", "limit of 256 columns"},
		{"XML token", xlsx("<row " + strings.Repeat(`a="" `, 1_000_000) + "/>"), "", "corrupt"},
	} {
		t.Run(c.name, c.check)
	}
}
