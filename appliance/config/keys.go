package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain/textfile"
)

// DefaultDataDir is the default of data_dir.
const DefaultDataDir = "/var/lib/lpmos"

// Key is one configuration key.
type Key struct {
	Name    string   // the YAML tag of its field in Config
	Doc     string   // one or two sentences
	Reloads bool     // a running node applies a change on SIGHUP
	usual   string   // the default, in flag syntax
	choices []string // the allowed values; nil for any
}

// Flag is the key's name on the command line.
func (k Key) Flag() string {
	if k.Name == "interfaces" {
		return "interface"
	}
	return strings.ReplaceAll(k.Name, "_", "-")
}

// Variable is the key's name in the environment.
func (k Key) Variable() string { return "LPMOS_" + strings.ToUpper(k.Name) }

// Default is the key's default value.
func (k Key) Default() string { return k.usual }

// Choices are the values that the key allows, or nil for any.
func (k Key) Choices() []string { return k.choices }

// Keys lists every key, in the order of the reference file.
var Keys = []Key{
	{Name: "region", usual: "dc1",
		Doc: "The site of this node; give each site its own. A machine gets the region of the node that serves it, unless you set another."},
	{Name: "name", usual: "n1",
		Doc: "The name of this node. One that joins a cluster without a name gets a free one, such as n2, and keeps it."},
	{Name: "data_dir", usual: DefaultDataDir,
		Doc: "Where this node keeps its log, its state and its images. Nothing else may use it."},
	{Name: "user",
		Doc: "The user, by name or number, that a node started by root switches to before it serves anything. This user gets the data directory. By default lpmos if that user exists, otherwise 65527. Set root to stay root."},
	{Name: "listen", usual: "127.0.0.1:8080",
		Doc: "Address of the dashboard and the API. On loopback plain HTTP works too; on any other address only HTTPS. fd:3 takes over an open socket."},
	{Name: "tls_cert", Reloads: true,
		Doc: "The dashboard's certificate: a PEM file that includes the intermediates, reloaded when it changes. By default the cluster's own certificate authority issues one."},
	{Name: "tls_key", Reloads: true,
		Doc: "Private key for tls_cert, a PEM file."},
	{Name: "hosts", Reloads: true,
		Doc: "Host names of the dashboard, without the port. The node's own addresses always work, and so does any IP address if no name is set. Every other name is refused, to prevent DNS rebinding."},
	{Name: "public_url",
		Doc: "The address at which browsers reach the dashboard through a reverse proxy, such as https://lpmos.example.org. It cannot have a path. Links to the dashboard use it."},
	{Name: "trusted_proxies",
		Doc: "Addresses or networks of the reverse proxies that end TLS for public_url. Only their X-Forwarded-For and X-Forwarded-Proto are believed, and they may use plain HTTP."},
	{Name: "cluster_listen", usual: "127.0.0.1:4747",
		Doc: "Address at which other nodes reach this one. Nodes authenticate each other; on loopback only nodes on the same host can join. A node that joins another host without this key uses the address from which it reaches that host, and keeps it."},
	{Name: "cluster_address",
		Doc: "Address that other nodes use for this one, if it differs from cluster_listen: behind a forwarded port, or when listening on every address."},
	{Name: "election_timeout", usual: "500ms",
		Doc: "How long a node waits for the leader before it calls an election. Raise it on all nodes if a round trip between them can take more than 200 ms."},
	{Name: "boot_port", usual: "80",
		Doc: "HTTP port on the configured interfaces, where machines fetch boot files and agents report."},
	{Name: "interfaces",
		Doc: "The networks to serve; none by default. Interfaces that are not listed are not touched. Their settings are described below."},
	{Name: "reservations", Reloads: true,
		Doc: "Fixed addresses for machines, known or not: by MAC (for that card only), by UUID, or by the serial number of a known machine. Use the same list on every node that serves the network. An address is never taken from another machine that has it. Besides machine and address, an entry can set domain, search, ntp, routes, mtu, lease_time and options for this machine only, as for an interface, and next_server with boot_file to have another server boot it instead of LPMOS."},
	{Name: "kernel_args",
		Doc: "Extra arguments for the agent's kernel. For example, console=ttyS1,115200 replaces the first serial port with the second, which the BMC of some servers (Supermicro) shows."},
	{Name: "uefi_loader", usual: "auto", choices: []string{"auto", "ipxe", "ipxe-drivers", "shim"},
		Doc: "The loader for UEFI machines that boot by PXE: ipxe, the fastest; ipxe-drivers, iPXE with its own drivers, for cards whose firmware it cannot use; shim, Debian's signed shim and GRUB (or the files from lpmos boot-file add), for Secure Boot; or auto, which tries ipxe and falls back to shim if a machine does not start it. arm64 machines get GRUB instead of ipxe."},
	{Name: "https_boot", usual: "off", choices: []string{"off", "cluster", "tls_cert"},
		Doc: "Send UEFI HTTP boot clients to HTTPS, on port 443 of the configured interfaces, and serve the whole agent there. cluster uses the cluster's own certificate, which lpmos firmware-ca prints for enrolment. tls_cert uses that certificate (most firmware needs an RSA key), and its first host name if it does not cover the interface's address."},
	{Name: "release_after", usual: "10m",
		Doc: "How long a machine with data on its disks and nothing to do waits in the agent before it boots from its own disk."},
	{Name: "no_router_advertisement", usual: "false",
		Doc: "Do not answer IPv6 router solicitations from netbooting machines. The empty answer saves UEFI machines about 13 seconds per boot."},
	{Name: "tftp_single_port", usual: "false",
		Doc: "Send all TFTP traffic from port 69, for a firewall that allows nothing else. It is slower, and a forged request followed by a forged acknowledgement is enough to make the node send a complete file: leave it off unless you need it."},
	{Name: "copy_limit", usual: "100",
		Doc: "Limit for copying images from other nodes, in megabytes per second; 0 for no limit. Data that a machine is waiting for is never throttled."},
	{Name: "send_limit", Reloads: true, usual: "0",
		Doc: "Limit for sending images to all installing machines together, in megabytes per second; 0 for no limit. Boot files are never throttled."},
	{Name: "no_sharing", usual: "false",
		Doc: "Do not let installing machines fetch parts of an image from each other: each gets all of it from a node. Set it on every node that serves their network."},
	{Name: "fetch_from",
		Doc: "Networks that image downloads and webhooks may reach although they are blocked by default: loopback (127.0.0.0/8), this host's own addresses, link-local addresses and cloud services. Use it for a server on the node's own host."},
	{Name: "catalog",
		Doc: "A file of recipes for the systems that can be imported by name, in place of the built-in one, which lpmos image catalog --builtin prints. It is read each time it is used."},
	{Name: "catalog_mirror",
		Doc: "URL of your own mirror of the catalogue's publishers: https://HOST/PATH is then fetched from MIRROR/HOST/PATH, and no publisher is asked."},
	{Name: "log_level", Reloads: true, usual: "info", choices: []string{"debug", "info", "warn", "error"},
		Doc: "How much is logged: debug, info, warn or error."},
	{Name: "log_format", usual: "text", choices: []string{"text", "json"},
		Doc: "Log format: text or json."},
	{Name: "ui_dir",
		Doc: "Serve the dashboard's files from this directory instead of the built-in ones (for development)."},
}

// Origins says where each key's value came from: "default", a file, a variable or a flag.
type Origins map[string]string

// Load puts a configuration together: defaults, then the file (if one is
// named), then the environment, then the flags that were given, by key name.
func Load(file string, getenv func(string) string, flags map[string]string) (Config, Origins, error) {
	return load(file, getenv, flags, strictly)
}

// LoadToStart is Load for starting a node. A configuration that worked before an upgrade has to work
// after it: if only a newer check fails, its error is returned as warning, and err is nil.
func LoadToStart(file string, getenv func(string) string, flags map[string]string) (c Config, from Origins, warning, err error) {
	if c, from, err = load(file, getenv, flags, strictly); err == nil {
		return c, from, nil, nil
	}
	if before, origins, stillErr := load(file, getenv, flags, leniently); stillErr == nil {
		return before, origins, err, nil
	}
	return c, from, nil, err
}

// LoadToReload is Load for a running node. A file that sets nothing is an error: tools empty a file
// before they write it, and the node would drop its reservations and hosts in between.
func LoadToReload(file string, getenv func(string) string, flags map[string]string) (Config, Origins, error) {
	return load(file, getenv, flags, toReload)
}

// DataDir returns the data_dir of a node that starts with this file and environment. If the file sets
// it, invalid values of other keys are ignored: the node may have flags that override them.
func DataDir(file string, getenv func(string) string) (string, error) {
	if dir := getenv("LPMOS_DATA_DIR"); dir != "" {
		return dir, nil
	}
	c, from, _, err := LoadToStart(file, func(string) string { return "" }, nil)
	if err != nil && from["data_dir"] != file {
		return "", err
	}
	return c.DataDir, nil
}

// Reloaded returns c with those values of next that a running node can apply. It also names the keys
// that it changed, and those that differ but need a restart.
func (c Config) Reloaded(next Config) (_ Config, changed, restart []string) {
	for _, k := range Keys {
		switch {
		case k.get(&c) == k.get(&next):
		case k.Reloads:
			field(&c, k.Name).Set(field(&next, k.Name))
			changed = append(changed, k.Name)
		default:
			restart = append(restart, k.Name)
		}
	}
	return c, changed, restart
}

// loadMode says what load refuses.
type loadMode int

const (
	leniently loadMode = iota // what earlier releases refused
	strictly                  // every mistake
	toReload                  // also a file without keys
)

func load(file string, getenv func(string) string, flags map[string]string, mode loadMode) (Config, Origins, error) {
	lenient := mode == leniently
	var c Config
	from := Origins{}
	for _, k := range Keys {
		from[k.Name] = "default"
		if k.usual == "" {
			continue
		}
		if err := k.set(&c, k.usual); err != nil {
			return c, from, fmt.Errorf("default of %s: %w", k.Name, err)
		}
	}
	var at places
	if file != "" {
		text, err := readFile(file, lenient)
		if err != nil {
			return c, from, err
		}
		var found []string
		found, at, err = parseYAML(file, text, &c, lenient)
		if err != nil {
			return c, from, err
		}
		if mode == toReload && len(found) == 0 && file != os.DevNull {
			return c, from, &Error{Where: file, Text: "the file is empty or has only comments, as it may be while a program rewrites it",
				Hint: "to really remove all reservations and hosts, write the lines reservations: [] and hosts: []"}
		}
		for _, k := range found {
			from[k] = file
		}
		// Values from the file get the same validation as flags and variables.
		for _, k := range Keys {
			if !slices.Contains(found, k.Name) || k.Name == "interfaces" || k.Name == "reservations" { // flags cannot express all of these; check covers them
				continue
			}
			if err := k.set(&c, k.get(&c)); err != nil {
				return c, from, &Error{Where: at[k.Name] + ": " + k.Name, Text: err.Error()}
			}
		}
	}
	for _, k := range Keys {
		for _, src := range []struct{ where, value string }{
			{k.Variable(), getenv(k.Variable())}, {"--" + k.Flag(), flags[k.Name]},
		} {
			if src.value == "" {
				continue
			}
			if err := k.set(&c, src.value); err != nil {
				return c, from, &Error{Where: src.where, Text: err.Error()}
			}
			from[k.Name] = src.where
		}
	}
	if err := applyJoined(&c, from); err != nil {
		return c, from, err
	}
	return c, from, located(c.check(lenient), at, from, file)
}

// readFile reads and decodes a configuration file. Earlier releases accepted invalid UTF-8, which
// mostly occurs in comments.
func readFile(file string, lenient bool) (string, error) {
	if lenient {
		data, err := os.ReadFile(file)
		return string(data), err
	}
	text, err := textfile.ReadFile(file)
	var io *fs.PathError
	if errors.As(err, &io) {
		return "", fmt.Errorf("read configuration: %w", err)
	}
	if err != nil {
		return "", &Error{Where: "configuration", Text: err.Error()}
	}
	return text, nil
}

// Reference is a commented file with every key and its default. It is itself a valid configuration.
func Reference() string {
	var b strings.Builder
	b.WriteString("# Configuration of an LPMOS node. Every key may be left out; the values here are the\n" +
		"# defaults. A variable overrides the file, and a flag overrides both.\n")
	for _, k := range Keys {
		fmt.Fprintf(&b, "\n%s# (%s, --%s)\n", comment("#", k.Doc), k.Variable(), k.Flag())
		switch field(&Config{}, k.Name).Interface().(type) {
		case []Interface:
			b.WriteString(interfaceReference())
		case []Reservation:
			b.WriteString("reservations: []\n# reservations:\n#   - machine: 52:54:00:12:34:56\n#     address: 10.0.0.50\n")
		case []string:
			b.WriteString(k.Name + ": []\n")
		case int, bool, time.Duration:
			fmt.Fprintf(&b, "%s: %s\n", k.Name, k.usual)
		default:
			fmt.Fprintf(&b, "%s: %q\n", k.Name, k.usual)
		}
	}
	return b.String()
}

// Show prints the effective configuration and, given origins, where each value came from.
func Show(c Config, from Origins) string {
	var b strings.Builder
	for _, k := range Keys {
		fmt.Fprintf(&b, "%-24s %-40s", k.Name, strconv.Quote(k.get(&c)))
		if from != nil {
			fmt.Fprintf(&b, " # %s", from[k.Name])
		}
		b.WriteString("\n")
	}
	return b.String()
}

// comment wraps text at 100 columns, with the prefix on every line.
func comment(prefix, doc string) string {
	var b strings.Builder
	line := prefix
	for _, w := range strings.Fields(doc) {
		if len(line)+1+len(w) > 100 {
			b.WriteString(line + "\n")
			line = prefix
		}
		line += " " + w
	}
	return b.String() + line + "\n"
}
