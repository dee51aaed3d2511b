package config

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func none(string) string { return "" }

func write(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "lpmos.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestReferenceIsTheDefaults(t *testing.T) {
	usual, _, err := Load("", none, nil)
	if err != nil {
		t.Fatal(err)
	}
	got, _, err := Load(write(t, Reference()), none, nil)
	if err != nil {
		t.Fatalf("the reference file is refused: %v", err)
	}
	if len(got.Interfaces) == 0 && len(got.Hosts) == 0 && len(got.Reservations) == 0 {
		got.Interfaces, got.Hosts, got.Reservations = nil, nil, nil
	}
	if d := cmp.Diff(usual, got); d != "" {
		t.Errorf("the reference file differs from the defaults (-default +reference):\n%s", d)
	}
	for _, k := range Keys {
		if !strings.Contains(strings.Replace(Reference(), "# release_after:", "release_after:", 1), "\n"+k.Name+":") {
			t.Errorf("the reference file lacks %s", k.Name)
		}
	}
}

func TestFlagsGoOverVariablesGoOverFile(t *testing.T) {
	file := write(t, "region: file\nname: file\nlisten: 127.0.0.1:1\nrelease_after: 3m\n"+
		"interfaces:\n  - name: eno2\n    mode: dhcp\n    range: 10.0.0.100-10.0.0.199\n    dns: [10.0.0.1]\n")
	env := map[string]string{"LPMOS_NAME": "env", "LPMOS_LISTEN": "127.0.0.1:2"}
	c, from, err := Load(file, func(k string) string { return env[k] }, map[string]string{"listen": "127.0.0.1:3"})
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"file", "env", "127.0.0.1:3", file, "LPMOS_NAME", "--listen", "default"}
	got := []string{c.Region, c.Name, c.Listen, from["region"], from["name"], from["listen"], from["boot_port"]}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
	if c.ReleaseAfter != 3*time.Minute || len(c.Interfaces) != 1 || c.Interfaces[0].DNS[0] != "10.0.0.1" {
		t.Errorf("the file's values did not arrive: %+v", c)
	}
	round := Config{}
	if err := setInterfaces(&round, c.Interfaces[0].String()); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(c.Interfaces, round.Interfaces); d != "" {
		t.Errorf("an interface does not survive its flag form:\n%s", d)
	}
}

func TestBadConfigurationSaysWhereAndWhat(t *testing.T) {
	for _, tc := range []struct{ name, yaml, where, text, hint string }{
		{"unknown key", "region: a\nlisen: x\n", ":2:1", `unknown key "lisen"`, `did you mean "listen"?`},
		{"unknown key in an interface", "interfaces:\n  - name: a\n    moed: dhcp\n", ":3:5", `"moed"`, `did you mean "mode"?`},
		{"nothing like it", "zzzzqqqq: 1\n", ":1:1", `"zzzzqqqq"`, "config reference"},
		{"no number", "boot_port: high\n", ":1:12", `expected a number, got "high"`, ""},
		{"a tag", "interfaces: !00000 00", ":1:13", "expected a list", ""},
		{"no length of time", "release_after: soon\n", ":1:16", `a duration such as 90s, 10m or 2h, got "soon"`, ""},
		{"sending at a negative speed", "send_limit: -1\n", "send_limit", "such as 100, or 0 for no limit", ""},
		{"a negative uplink", "interfaces: [{name: a, mode: proxy, uplink_limit: -1}]\n", "interfaces[0]", "uplink_limit: invalid limit -1", ""},
		{"an uplink in bytes", "interfaces: [{name: a, mode: proxy, networks: [{network: 10.9.0.0/24, uplink_limit: 5000000}]}]\n", "interfaces[0]", "10.9.0.0/24: uplink_limit", ""},
		{"copying at a negative speed", "copy_limit: -1\n", "copy_limit", "such as 100, or 0 for no limit", ""},
		{"a duration without its unit", "release_after: 5\n", ":1:16", `a duration such as 90s, 10m or 2h, got "5"`, ""},
		{"no yes or no for TFTP", "tftp_single_port: 69\n", ":1:19", "expected true or false", ""},
		{"no yes or no", "no_router_advertisement: perhaps\n", ":1:26", "expected true or false", ""},
		{"no text", "name: [a]\n", ":1:7", "expected a string, got a list", ""},
		{"no range", "interfaces: [{name: a, mode: dhcp, range: all}]\n", "interfaces[0]", `range "all": use FIRST-LAST`, ""},
		{"a kernel argument that is ours", "kernel_args: init=/bin/sh\n", "kernel_args", `"init=/bin/sh" is reserved`, ""},
		{"no yaml", "a: [\n", "lpmos.yaml", "", ""},
		{"twice", "region: a\nregion: b\n", ":2:", "region", ""},
		{"mode missing", "interfaces: [{name: a}]\n", "interfaces[0]", "requires a mode", ""},
		{"mode unknown", "interfaces: [{name: a, mode: full}]\n", "interfaces[0]", `unknown mode "full"`, ""},
		{"two ranges", "interfaces: [{name: a, mode: dhcp, range: '10.0.0.1-10.0.0.2, 10.0.0.5-10.0.0.6'}]\n", "interfaces[0]", "only one DHCP range", ""},
		{"range with proxy", "interfaces: [{name: a, mode: proxy, range: 10.0.0.1-10.0.0.2}]\n", "interfaces[0]", "does not assign addresses", ""},
		{"router no address", "interfaces: [{name: a, mode: proxy, router: gw}]\n", "interfaces[0]", `"gw" is not an IPv4`, ""},
		{"a network that is none", "interfaces: [{name: a, mode: dhcp, range: 10.0.0.1-10.0.0.2, networks: [{network: 10.9.0.1/24, range: 10.9.0.1-10.9.0.2}]}]\n", "interfaces[0]", "such as 10.9.0.0/24", ""},
		{"a range behind a proxy", "interfaces: [{name: a, mode: proxy, networks: [{network: 10.9.0.0/24, range: 10.9.0.1-10.9.0.2}]}]\n", "interfaces[0]", "range requires dhcp mode", ""},
		{"a route", "interfaces: [{name: a, mode: proxy, routes: [10.8.0.0/16]}]\n", "interfaces[0]", "use NETWORK via ROUTER", ""},
		{"a domain", "interfaces: [{name: a, mode: proxy, search: [a..b]}]\n", "interfaces[0]", "is not a valid DNS label", ""},
		{"an mtu", "interfaces: [{name: a, mode: proxy, mtu: 60}]\n", "interfaces[0]", "576 to 65535", ""},
		{"an option that has a key", "interfaces: [{name: a, mode: proxy, options: {6: 'ip:10.0.0.1'}}]\n", "interfaces[0]", "option 6 is set by dns", ""},
		{"an option that is ours", "interfaces: [{name: a, mode: proxy, options: {54: 'ip:10.0.0.1'}}]\n", "interfaces[0]", "managed by the DHCP server", ""},
		{"an option's value", "interfaces: [{name: a, mode: proxy, options: {150: 10.0.0.1}}]\n", "interfaces[0]", "must start with a type prefix", ""},
		{"an unknown key in a network", "interfaces: [{name: a, mode: proxy, networks: [{network: 10.9.0.0/24, relais: [10.9.0.1]}]}]\n", ":1:", `"relais"`, `did you mean "relays"?`},
		{"beside another", "interfaces: [{name: a, mode: proxy, beside_other_server: true}]\n", "interfaces[0]", "requires dhcp mode", ""},
		{"no probe", "interfaces: [{name: a, mode: proxy, no_probe: true}]\n", "interfaces[0]", "no_probe requires dhcp mode", ""},
		{"a lease that is too long", "interfaces: [{name: a, mode: dhcp, range: 10.0.0.1-10.0.0.2, lease_time: 24h}]\n", "interfaces[0]", "lease_time 24h: must be between 1m and 90m", ""},
		{"a lease without a unit", "interfaces: [{name: a, mode: dhcp, range: 10.0.0.1-10.0.0.2, lease_time: 3600}]\n", "interfaces[0]", `invalid lease_time "3600"; use a duration such as 30m`, ""},
		{"a lease that nobody gives", "interfaces: [{name: a, mode: proxy, networks: [{network: 10.9.0.0/24, lease_time: 30m}]}]\n", "interfaces[0]", "lease_time requires dhcp mode", ""},
		{"a second router that is none", "interfaces: [{name: a, mode: dhcp, range: 10.0.0.1-10.0.0.2, router: [10.0.0.1, gw]}]\n", "interfaces[0]", `"gw" is not an IPv4`, ""},
		{"a next server by name", "interfaces: [{name: a, mode: dhcp, range: 10.0.0.1-10.0.0.2, next_server: tftp.example}]\n", "interfaces[0]", `next_server: "tftp.example" is not an IPv4`, ""},
		{"a next server beside another's", "interfaces: [{name: a, mode: proxy, next_server: 10.0.0.9}]\n", "interfaces[0]", "next_server requires dhcp mode", ""},
		{"a boot file of nobody", "interfaces: [{name: a, mode: dhcp, range: 10.0.0.1-10.0.0.2, boot_file: x}]\n", "interfaces[0]", `boot_file "x" requires next_server`, ""},
		{"option 66 by its number", "interfaces: [{name: a, mode: proxy, options: {66: 'text:10.0.0.9'}}]\n", "interfaces[0]", "option 66 is set by next_server", ""},
		{"an option of one machine", "reservations: [{machine: SN1, address: 10.0.0.5, options: {67: 'text:x'}}]\n", "reservations[0]", "option 67 is set by boot_file", ""},
		{"a key of a network for one machine", "reservations: [{machine: SN1, address: 10.0.0.5, router: 10.0.0.1}]\n", ":1:", `key "router" is not valid at this level`, "where each key belongs"},
		{"no next server", "interfaces: [{name: a, mode: dhcp, range: 10.0.0.5-10.0.0.9, next_server: 0.0.0.0}]\n", ":1:", "next_server 0.0.0.0 is not a valid server address", ""},
		{"an unknown key of one machine", "reservations: [{machine: SN1, address: 10.0.0.5, next_servr: 10.0.0.9}]\n", ":1:", `"next_servr"`, `did you mean "next_server"?`},
		{"a reservation of no address", "reservations: [{machine: SN1, address: here}]\n", "reservations[0]", `"here" is not an IPv4`, ""},
		{"a reservation for nobody", "reservations: [{address: 10.0.0.5}]\n", "reservations[0]", "specify the machine", ""},
		{"two of one address", "reservations: [{machine: a, address: 10.0.0.5}, {machine: b, address: 10.0.0.5}]\n", "reservations[1]", "reserved twice", ""},
		{"named twice", "interfaces: [{name: a, mode: off}, {name: a, mode: off}]\n", "interfaces[1]", "twice", ""},
		{"cluster without a port", "cluster_listen: 10.0.0.1\n", "cluster_listen", "such as 10.0.0.1:4747", ""},
		{"cluster port", "cluster_listen: 10.0.0.1:http\n", "cluster_listen", `invalid port "http"`, ""},
		{"cluster on every address", "cluster_listen: ':4747'\n", "cluster_listen", "wildcard address", "cluster_address"},
		{"cluster on every IPv6 address", "cluster_listen: '[::]:4747'\n", "cluster_listen", "wildcard address", "cluster_address"},
		{"cluster address nowhere", "cluster_address: 0.0.0.0:4747\n", "cluster_address", "other nodes cannot connect", ""},
		{"cluster address without a port", "cluster_address: n1.example:0\n", "cluster_address", "other nodes cannot connect", ""},
		{"port", "boot_port: 70000\n", "boot_port", "invalid port", ""},
		{"level", "log_level: loud\n", "log_level", "not one of", ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			_, _, err := Load(write(t, tc.yaml), none, nil)
			if err == nil {
				t.Fatal("accepted")
			}
			e, ok := err.(*Error)
			if !ok {
				t.Fatalf("not an *Error: %v", err)
			}
			if !strings.Contains(e.Where, tc.where) || !strings.Contains(e.Text, tc.text) || !strings.Contains(e.Hint, tc.hint) {
				t.Errorf("got %q %q %q", e.Where, e.Text, e.Hint)
			}
		})
	}
}

// Every interface setting works in a file, and in a flag if it has no comma; the reference shows each.
func TestEveryInterfaceSetting(t *testing.T) {
	file := write(t, `interfaces:
  - name: eno2
    mode: dhcp
    range: 10.0.0.100-10.0.0.199
    router: [10.0.0.1, 10.0.0.2]
    dns: [10.0.0.1, 10.0.0.2]
    lease_time: 30m
    next_server: 10.0.0.9
    boot_file: boot.img
    domain: rack.example
    search: [rack.example, example]
    ntp: [10.0.0.3]
    routes: [10.8.0.0/16 via 10.0.0.254]
    mtu: 9000
    options: {150: "ip:10.0.0.4", 224: "text:rack 7"}
    beside_other_server: true
    no_probe: true
    networks:
      - network: 10.9.0.0/24
        relays: [10.9.0.1, 10.9.0.2]
        range: 10.9.0.100-10.9.0.199
        mtu: 1400
      - network: 10.10.0.0/24
        range: 10.10.0.100-10.10.0.199
        options: {224: "u8:7"}
`)
	c, _, err := Load(file, none, nil)
	if err != nil {
		t.Fatal(err)
	}
	var round Config
	if err := setInterfaces(&round, c.Interfaces[0].String()); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(c.Interfaces, round.Interfaces); d != "" {
		t.Errorf("it does not survive its flag form %s:\n%s", c.Interfaces[0], d)
	}
	n, err := c.Interfaces[0].Netboot()
	if err != nil {
		t.Fatal(err)
	}
	if len(n.Networks) != 2 || len(n.Networks[0].Relays) != 2 || n.Networks[0].Options.MTU != 1400 || string(n.Options.Custom[224]) != "rack 7" ||
		string(n.Networks[1].Options.Custom[224]) != "\x07" || n.Options.Routes[0].String() != "10.8.0.0/16 via 10.0.0.254" || !n.BesideOtherServer ||
		n.Router.String() != "10.0.0.1" || len(n.Options.Routers) != 1 || n.Options.LeaseTime != 30*time.Minute || n.Options.NextServer.String() != "10.0.0.9" || n.Options.BootFile != "boot.img" {
		t.Errorf("netboot is told %+v", n)
	}
	for _, k := range settings {
		if !strings.Contains(Reference(), " "+k.name+": "+k.example+"\n") {
			t.Errorf("the reference does not show %s", k.name)
		}
	}
	// What the reference shows is right, too.
	var shown strings.Builder
	for line := range strings.SplitSeq(Reference()[strings.Index(Reference(), "# interfaces:"):], "\n") {
		if !strings.HasPrefix(line, "# ") && !strings.HasPrefix(line, "#  ") {
			break
		}
		shown.WriteString(strings.TrimPrefix(strings.TrimPrefix(line, "#"), " ") + "\n")
	}
	if c, _, err := Load(write(t, shown.String()), none, nil); err != nil || len(c.Interfaces) != 2 || len(c.Interfaces[0].Networks) != 1 {
		t.Errorf("what the reference shows is refused: %v\n%s", err, &shown)
	}
}

func FuzzFile(f *testing.F) {
	f.Add([]byte(Reference()))
	f.Add([]byte("interfaces: [{name: a, mode: dhcp, range: x}]"))
	f.Fuzz(func(t *testing.T, data []byte) {
		var c Config
		if _, _, err := parseYAML("f", string(data), &c, false); err == nil {
			_ = c.check(false)
		}
	})
}

// FuzzInterfaceFlag: a parsed interface round-trips through its flag form.
func FuzzInterfaceFlag(f *testing.F) {
	f.Add("eno2,mode=dhcp,range=10.0.0.100-10.0.0.199,dns=10.0.0.1+10.0.0.2,option.150=ip:10.0.0.4,network=10.9.0.0/24,relays=10.9.0.1,mtu=1400;eno3,mode=proxy")
	f.Add("a,option.x=1")
	f.Add("a,network=,network=b,beside_other_server=true")
	f.Fuzz(func(t *testing.T, v string) {
		var c, again Config
		if setInterfaces(&c, v) != nil {
			return
		}
		var form []string
		for _, i := range c.Interfaces {
			if i.Name == "" {
				return
			}
			form = append(form, i.String())
			_ = i.check()
		}
		if err := setInterfaces(&again, strings.Join(form, ";")); err != nil {
			t.Fatalf("%q became %q: %v", v, form, err)
		}
		if d := cmp.Diff(c.Interfaces, again.Interfaces); d != "" {
			t.Fatalf("%q became %q:\n%s", v, form, d)
		}
	})
}

// One or several routers are accepted in any notation; a single one is written as before.
func TestRoutersInEveryForm(t *testing.T) {
	t.Parallel()
	for typed, want := range map[string]string{"10.0.0.1": "[10.0.0.1]", "[10.0.0.1]": "[10.0.0.1]", "10.0.0.1, 10.0.0.2": "[10.0.0.1 10.0.0.2]",
		"10.0.0.1+10.0.0.2": "[10.0.0.1 10.0.0.2]", "[10.0.0.1, 10.0.0.2]": "[10.0.0.1 10.0.0.2]", "''": "[]"} {
		c, _, err := Load(write(t, "interfaces: [{name: a, mode: proxy, router: "+quoted(typed)+"}]\n"), none, nil)
		if err != nil || fmt.Sprint(c.Interfaces[0].Router.All()) != want {
			t.Errorf("%s: %v, %v", typed, c.Interfaces, err)
		}
	}
	c, _, err := Load("", none, map[string]string{"interfaces": "a,mode=proxy,router=10.0.0.1+10.0.0.2"})
	if err != nil || len(c.Interfaces[0].Router.All()) != 2 {
		t.Errorf("as a flag: %v, %v", c.Interfaces, err)
	}
}

// quoted keeps a value with a comma together between braces.
func quoted(s string) string {
	if strings.Contains(s, ", ") && s[0] != '[' {
		return "'" + s + "'"
	}
	return s
}

// Per-machine settings go next to the address, and are shown.
func TestAReservationMaySayMore(t *testing.T) {
	t.Parallel()
	c, from, err := Load(write(t, "reservations:\n  - machine: 52:54:00:12:34:56\n    address: 10.0.0.5\n    next_server: 10.0.0.9\n    boot_file: pxelinux.0\n    options: {43: 'text:Raspberry Pi Boot'}\n"), none, nil)
	if err != nil {
		t.Fatal(err)
	}
	r, err := c.Reservations[0].Netboot()
	if err != nil || r.Options.NextServer.String() != "10.0.0.9" || r.Options.BootFile != "pxelinux.0" || string(r.Options.Custom[43]) != "Raspberry Pi Boot" {
		t.Errorf("netboot is told %+v, %v", r, err)
	}
	if got := Show(c, from); !strings.Contains(got, "next_server=10.0.0.9,boot_file=pxelinux.0") {
		t.Errorf("it is shown as\n%s", got)
	}

	// The output is valid as a flag.
	key := Keys[slices.IndexFunc(Keys, func(k Key) bool { return k.Name == "reservations" })]
	c.Reservations = append(c.Reservations, Reservation{Machine: "SN7", Address: "10.0.0.7"})
	var again Config
	if err := key.set(&again, key.get(&c)); err != nil || !reflect.DeepEqual(again.Reservations, c.Reservations) {
		t.Errorf("%s is read as %+v, %v", key.get(&c), again.Reservations, err)
	}
}
