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
		Doc: "Region of this node. Use a different region for each site. By default, machines inherit the region of the node that serves them."},
	{Name: "name", usual: "n1",
		Doc: "Name of this node. A node that joins a cluster without a name is assigned a permanent one, such as n2."},
	{Name: "data_dir", usual: DefaultDataDir,
		Doc: "Directory for this node's Raft log, state and images. Do not use it for anything else."},
	{Name: "user",
		Doc: "User (name or UID) to run as when the node is started as root. The node switches before it serves requests, and this user owns the data directory. Defaults to lpmos if that user exists, otherwise 65527. Set to root to keep root privileges."},
	{Name: "listen", usual: "127.0.0.1:8080",
		Doc: "Listen address for the dashboard and API. HTTPS is required except on loopback, which also accepts HTTP. Use fd:3 for an inherited socket."},
	{Name: "tls_cert", Reloads: true,
		Doc: "TLS certificate for the dashboard, as a PEM file that includes any intermediates. Reloaded when the file changes. Defaults to a certificate issued by the cluster CA."},
	{Name: "tls_key", Reloads: true,
		Doc: "Private key for tls_cert, as a PEM file."},
	{Name: "hosts", Reloads: true,
		Doc: "Allowed hostnames for the dashboard, without the port. The node's own addresses are always allowed, as is any IP address if no hostname is set. Other names are rejected to prevent DNS rebinding."},
	{Name: "public_url",
		Doc: "External URL that browsers use to reach the dashboard behind a reverse proxy, such as https://lpmos.example.org. Must not include a path. Used in links to the dashboard."},
	{Name: "trusted_proxies",
		Doc: "Addresses or networks of the reverse proxies that terminate TLS for public_url. X-Forwarded-For and X-Forwarded-Proto are trusted only from these proxies, which may connect over plain HTTP."},
	{Name: "cluster_listen", usual: "127.0.0.1:4747",
		Doc: "Listen address for cluster traffic, which is mutually authenticated. With a loopback address, only nodes on the same host can join. If unset when joining a node on another host, the local address used to reach that host is selected and saved."},
	{Name: "cluster_address",
		Doc: "Address to advertise to other nodes if it differs from cluster_listen, for example with port forwarding or a wildcard listen address."},
	{Name: "election_timeout", usual: "500ms",
		Doc: "How long a node waits for the leader before starting an election. Increase it on all nodes if the round-trip time between them can exceed 200 ms."},
	{Name: "boot_port", usual: "80",
		Doc: "HTTP port for boot files and agent traffic on the configured interfaces."},
	{Name: "interfaces",
		Doc: "Network interfaces to serve; none by default. Unlisted interfaces are never used. The per-interface settings are described below."},
	{Name: "reservations", Reloads: true,
		Doc: "DHCP reservations for known or unknown machines. Identify a machine by MAC address (that NIC only), UUID or serial number (known machines only). Use the same list on every node that serves the network. A reservation never takes an address away from another machine. In addition to machine and address, an entry can override the interface's domain, search, ntp, routes, mtu, lease_time and options. Set next_server and boot_file to boot the machine from another server."},
	{Name: "kernel_args",
		Doc: "Extra kernel arguments for the agent. For example, console=ttyS1,115200 moves the console to the second serial port, which some BMCs (Supermicro) use."},
	{Name: "uefi_loader", usual: "auto", choices: []string{"auto", "ipxe", "ipxe-2019", "ipxe-drivers", "shim"},
		Doc: "Bootloader for UEFI PXE clients: ipxe (fastest); ipxe-2019 (the build of earlier releases); ipxe-drivers (iPXE with native drivers, for NICs whose firmware driver does not work); shim (for Secure Boot: Debian's signed shim and GRUB, or the files from lpmos boot-file add); or auto (try ipxe, then fall back to shim for machines that have a record or a task). With shim, unknown machines get it too, which raises their SBAT level permanently. arm64 machines use GRUB instead of ipxe."},
	{Name: "https_boot", usual: "off", choices: []string{"off", "cluster", "tls_cert"},
		Doc: "Serve UEFI HTTP boot, including the entire agent, over HTTPS on port 443 of the configured interfaces. Set to cluster to use a cluster-issued certificate; lpmos firmware-ca prints the CA to enroll. Set to tls_cert to use that certificate (most firmware requires an RSA key); if it does not cover the interface address, its first hostname is used."},
	{Name: "release_after", usual: "10m",
		Doc: "How long the agent waits for a task before a machine that may have an OS boots from its local disk. Unless you set this key, a machine that nobody asked for waits only one minute."},
	{Name: "no_router_advertisement", usual: "false",
		Doc: "Do not respond to IPv6 router solicitations from netbooting machines. By default, an empty router advertisement saves UEFI machines about 13 seconds per boot."},
	{Name: "tftp_single_port", usual: "false",
		Doc: "Send all TFTP traffic from port 69, for firewalls that block other ports. This is slower, and a spoofed request followed by a spoofed acknowledgment is enough to make the node send an entire file: enable it only if required."},
	{Name: "copy_limit", usual: "100",
		Doc: "Bandwidth limit for copying images from other nodes, in megabytes per second; 0 for no limit. Data that a machine is waiting for is never throttled."},
	{Name: "send_limit", Reloads: true, usual: "0",
		Doc: "Total bandwidth limit for sending images to machines, in megabytes per second; 0 for no limit. Boot files are never throttled."},
	{Name: "no_sharing", usual: "false",
		Doc: "Disable peer-to-peer image sharing, so that each machine downloads the entire image from a node. Set it on every node that serves the network."},
	{Name: "fetch_from",
		Doc: "Normally blocked networks to allow for image downloads and webhooks, for example to reach a server on this host. By default, loopback (127.0.0.0/8), this host's own addresses, link-local addresses and cloud metadata services are blocked."},
	{Name: "catalog",
		Doc: "Custom image catalog file, which defines the images that can be imported by name. Replaces the built-in catalog (see lpmos image catalog --builtin). The file is read on every use."},
	{Name: "catalog_mirror",
		Doc: "URL of your own mirror for image catalog downloads. https://HOST/PATH is downloaded from MIRROR/HOST/PATH, and upstream servers are not contacted."},
	{Name: "log_level", Reloads: true, usual: "info", choices: []string{"debug", "info", "warn", "error"},
		Doc: "Log level: debug, info, warn or error."},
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
			return c, from, fmt.Errorf("invalid default for %s: %w", k.Name, err)
		}
	}
	var at places
	if file != "" {
		text, err := readFile(file)
		if err != nil {
			return c, from, err
		}
		var found []string
		found, at, err = parseYAML(file, text, &c, lenient)
		if err != nil {
			return c, from, err
		}
		if mode == toReload && len(found) == 0 && file != os.DevNull {
			return c, from, &Error{Where: file, Text: "the file is empty or contains only comments; another program may still be writing it",
				Hint: "to remove all reservations and hosts, set reservations: [] and hosts: [] explicitly"}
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
	c.IsReleaseAfterSet = from["release_after"] != "default"
	if err := applyJoined(&c, from); err != nil {
		return c, from, err
	}
	return c, from, located(c.check(lenient), at, from, file)
}

// readFile reads and decodes a configuration file.
func readFile(file string) (string, error) {
	text, err := textfile.ReadFile(file)
	var io *fs.PathError
	if errors.As(err, &io) {
		return "", fmt.Errorf("cannot read the configuration: %w", err)
	}
	if err != nil {
		return "", &Error{Where: "configuration", Text: err.Error()}
	}
	return text, nil
}

// Reference is a commented file with every key and its default. It is itself a valid configuration.
func Reference() string {
	var b strings.Builder
	b.WriteString("# LPMOS node configuration. All keys are optional, and the values shown are the\n" +
		"# defaults. Environment variables override this file, and flags override both.\n")
	for _, k := range Keys {
		fmt.Fprintf(&b, "\n%s# (%s, --%s)\n", comment("#", k.Doc), k.Variable(), k.Flag())
		if k.Name == "release_after" { // setting it has an effect, even to its default
			b.WriteString("# ")
		}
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
