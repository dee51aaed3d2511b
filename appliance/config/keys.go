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

	"github.com/lpmos/lpmos/ui/textfile"
)

// Key is one configuration key.
type Key struct {
	Name  string // in the file
	Doc   string // one or two sentences
	get   func(*Config) string
	set   func(*Config, string) error
	usual string // the default, as set takes it
}

// Flag is the key's name on the command line.
func (k Key) Flag() string { return strings.ReplaceAll(k.singular(), "_", "-") }

// Variable is the key's name in the environment.
func (k Key) Variable() string { return "LPMOS_" + strings.ToUpper(k.Name) }

// Default is the key's default value.
func (k Key) Default() string { return k.usual }

func (k Key) singular() string {
	if k.Name == "interfaces" {
		return "interface"
	}
	return k.Name
}

// Keys lists every key, in the order of the reference file.
var Keys = []Key{
	text("region", "dc1", "Where this node is located. Tasks and machines get the region of the node that saw them.",
		func(c *Config) *string { return &c.Region }),
	text("name", "n1", "The name of this node.", func(c *Config) *string { return &c.Name }),
	text("data_dir", "/var/lib/lpmos", "Where this node keeps its log, its state and its images. Nothing else may use it.",
		func(c *Config) *string { return &c.DataDir }),
	text("user", "", "The user, by name or number, that a node started by root switches to before it serves anything. This user gets the data directory. By default lpmos if that user exists, otherwise 65527. Set root to stay root.",
		func(c *Config) *string { return &c.User }),
	text("listen", "127.0.0.1:8080", "Address of the dashboard and the API. On loopback plain HTTP works too; on any other address only HTTPS. fd:3 takes over an open socket.",
		func(c *Config) *string { return &c.Listen }),
	text("tls_cert", "", "The dashboard's certificate: a PEM file that includes the intermediates, reloaded when it changes. By default the cluster's own certificate authority issues one.",
		func(c *Config) *string { return &c.TLSCert }),
	text("tls_key", "", "Private key for tls_cert, a PEM file.",
		func(c *Config) *string { return &c.TLSKey }),
	{Name: "hosts",
		Doc: "Host names of the dashboard, without the port. Loopback always works, and so does any IP address if no name is set. Every other name is refused, to prevent DNS rebinding.",
		get: func(c *Config) string { return strings.Join(c.Hosts, ",") },
		set: func(c *Config, v string) error {
			c.Hosts = nil
			for h := range strings.SplitSeq(v, ",") {
				if h = strings.TrimSpace(h); h != "" {
					c.Hosts = append(c.Hosts, h)
				}
			}
			return nil
		}},
	text("cluster_listen", "127.0.0.1:4747", "Address at which other nodes reach this one. Nodes authenticate each other; on loopback only nodes on the same host can join.",
		func(c *Config) *string { return &c.ClusterListen }),
	text("cluster_address", "", "Address that other nodes use for this one, if it differs from cluster_listen: behind a forwarded port, or when listening on every address.",
		func(c *Config) *string { return &c.ClusterAddress }),
	{Name: "boot_port", usual: "80",
		Doc: "HTTP port on the configured interfaces, where machines fetch boot files and agents report.",
		get: func(c *Config) string { return strconv.Itoa(c.BootPort) },
		set: func(c *Config, v string) (err error) {
			if c.BootPort, err = strconv.Atoi(v); err != nil {
				return fmt.Errorf("%q is not a number", v)
			}
			return nil
		}},
	{Name: "interfaces",
		Doc: "The networks to serve; none by default. Interfaces that are not listed are not touched. Their settings are described below.",
		get: func(c *Config) string {
			var out []string
			for _, i := range c.Interfaces {
				out = append(out, i.String())
			}
			return strings.Join(out, ";")
		},
		set: setInterfaces},
	{Name: "reservations",
		Doc: "Fixed addresses for machines, known or not: by MAC (for that card only), by UUID, or by the serial number of a known machine. Use the same list on every node that serves the network. An address is never taken from another machine that has it. Besides machine and address, an entry can set domain, search, ntp, routes, mtu, lease_time and options for this machine only, as for an interface, and next_server with boot_file to have another server boot it instead of LPMOS.",
		get: func(c *Config) string {
			var out []string
			for _, r := range c.Reservations {
				out = append(out, r.Machine+"="+r.Address+flagForm(place{in: &Interface{NetworkOptions: r.NetworkOptions}}))
			}
			return strings.Join(out, ",")
		},
		set: func(c *Config, v string) error {
			c.Reservations = nil
			for s := range strings.SplitSeq(v, ",") {
				if strings.TrimSpace(s) == "" {
					continue
				}
				if key, value, _ := strings.Cut(strings.TrimSpace(s), "="); len(c.Reservations) > 0 && isNetworkOption(key) {
					if err := c.Reservations[len(c.Reservations)-1].tell(key, value); err != nil {
						return err
					}
					continue
				}
				at := strings.LastIndex(s, "=")
				if at < 0 {
					return fmt.Errorf("%q is not a reservation; write MACHINE=ADDRESS", s)
				}
				c.Reservations = append(c.Reservations, Reservation{Machine: strings.TrimSpace(s[:at]), Address: strings.TrimSpace(s[at+1:])})
			}
			return nil
		}},
	text("kernel_args", "", "Extra arguments for the agent's kernel. For example, console=ttyS1,115200 replaces the first serial port with the second, which the BMC of some servers (Supermicro) shows.",
		func(c *Config) *string { return &c.KernelArgs }),
	choice("uefi_loader", "auto", "The loader for UEFI machines that boot by PXE: ipxe, the fastest; ipxe-drivers, iPXE with its own drivers, for cards whose firmware it cannot use; shim, Debian's signed shim and GRUB (or the files from lpmos boot-file add), for Secure Boot; or auto, which tries ipxe and falls back to shim if a machine does not start it. arm64 machines get GRUB instead of ipxe.",
		[]string{"auto", "ipxe", "ipxe-drivers", "shim"}, func(c *Config) *string { return &c.UEFILoader }),
	choice("https_boot", "off", "Send UEFI HTTP boot clients to HTTPS, on port 443 of the configured interfaces, and serve the whole agent there. cluster uses the cluster's own certificate, which lpmos firmware-ca prints for enrolment. tls_cert uses that certificate (most firmware needs an RSA key), and its first host name if it does not cover the interface's address.",
		[]string{"off", "cluster", "tls_cert"}, func(c *Config) *string { return &c.HTTPSBoot }),
	{Name: "release_after", usual: "10m",
		Doc: "How long a machine with data on its disks and nothing to do waits in the agent before it boots from its own disk.",
		get: func(c *Config) string { return c.ReleaseAfter.String() },
		set: func(c *Config, v string) (err error) {
			if c.ReleaseAfter, err = time.ParseDuration(v); err != nil {
				return fmt.Errorf("%q is not a duration; write it as 90s, 10m or 2h", v)
			}
			return nil
		}},
	{Name: "no_router_advertisement", usual: "false",
		Doc: "Do not answer IPv6 router solicitations from netbooting machines. The empty answer saves UEFI machines about 13 seconds per boot.",
		get: func(c *Config) string { return strconv.FormatBool(c.QuietRouters) },
		set: func(c *Config, v string) (err error) {
			if c.QuietRouters, err = strconv.ParseBool(v); err != nil {
				return fmt.Errorf("%q is neither true nor false", v)
			}
			return nil
		}},
	{Name: "tftp_single_port", usual: "false",
		Doc: "Send all TFTP traffic from port 69, for a firewall that allows nothing else. It is slower, and a forged request with a forged acknowledgement makes the node send a whole file, so leave it off unless you need it.",
		get: func(c *Config) string { return strconv.FormatBool(c.TFTPOnePort) },
		set: func(c *Config, v string) (err error) {
			if c.TFTPOnePort, err = strconv.ParseBool(v); err != nil {
				return fmt.Errorf("%q is neither true nor false", v)
			}
			return nil
		}},
	{Name: "copy_limit", usual: "100",
		Doc: "Limit for copying images from other nodes, in megabytes per second; 0 for no limit. Data that a machine is waiting for is never throttled.",
		get: func(c *Config) string { return strconv.Itoa(c.CopyLimit) },
		set: func(c *Config, v string) (err error) {
			if c.CopyLimit, err = strconv.Atoi(v); err != nil {
				return fmt.Errorf("%q is not a number", v)
			}
			return nil
		}},
	{Name: "fetch_from",
		Doc: "Networks that images may be downloaded from although they are blocked by default: loopback (127.0.0.0/8), this host's own addresses, link-local addresses and cloud services. Use it for an image server on the node's own host.",
		get: func(c *Config) string { return strings.Join(c.FetchFrom, ",") },
		set: func(c *Config, v string) error {
			c.FetchFrom = nil
			for s := range strings.SplitSeq(v, ",") {
				if s = strings.TrimSpace(s); s != "" {
					c.FetchFrom = append(c.FetchFrom, s)
				}
			}
			return nil
		}},
	choice("log_level", "info", "How much is logged: debug, info, warn or error.", []string{"debug", "info", "warn", "error"},
		func(c *Config) *string { return &c.LogLevel }),
	choice("log_format", "text", "Log format: text or json.", []string{"text", "json"},
		func(c *Config) *string { return &c.LogFormat }),
	text("ui_dir", "", "Serve the dashboard's files from this directory instead of the built-in ones (for development).",
		func(c *Config) *string { return &c.UIDir }),
}

func text(name, usual, doc string, field func(*Config) *string) Key {
	return Key{Name: name, Doc: doc, usual: usual,
		get: func(c *Config) string { return *field(c) },
		set: func(c *Config, v string) error { *field(c) = v; return nil }}
}

func choice(name, usual, doc string, of []string, field func(*Config) *string) Key {
	k := text(name, usual, doc, field)
	k.set = func(c *Config, v string) error {
		if !slices.Contains(of, v) {
			return fmt.Errorf("%q is not one of %s", v, strings.Join(of, ", "))
		}
		*field(c) = v
		return nil
	}
	return k
}

// Origins says where each key's value came from: "default", a file, a variable or a flag.
type Origins map[string]string

// Load puts a configuration together: defaults, then the file (if one is
// named), then the environment, then the flags that were given, by key name.
func Load(file string, getenv func(string) string, flags map[string]string) (Config, Origins, error) {
	return load(file, getenv, flags, false)
}

// LoadToStart is Load for starting a node. A configuration that worked before an upgrade has to work
// after it: if only a newer check fails, its error is returned as warning, and err is nil.
func LoadToStart(file string, getenv func(string) string, flags map[string]string) (c Config, from Origins, warning, err error) {
	if c, from, err = load(file, getenv, flags, false); err == nil {
		return c, from, nil, nil
	}
	if before, origins, stillErr := load(file, getenv, flags, true); stillErr == nil {
		return before, origins, err, nil
	}
	return c, from, nil, err
}

func load(file string, getenv func(string) string, flags map[string]string, lenient bool) (Config, Origins, error) {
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
		fmt.Fprintf(&b, "\n%s# (%s, --%s)\n", comment(k.Doc), k.Variable(), k.Flag())
		switch k.Name {
		case "interfaces":
			b.WriteString(interfaceReference())
		case "reservations":
			b.WriteString("reservations: []\n# reservations:\n#   - machine: 52:54:00:12:34:56\n#     address: 10.0.0.50\n")
		case "hosts", "fetch_from":
			b.WriteString(k.Name + ": []\n")
		case "boot_port", "release_after", "no_router_advertisement", "tftp_single_port", "copy_limit":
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

// comment wraps a sentence at 88 columns as a YAML comment.
func comment(doc string) string {
	var b strings.Builder
	line := "#"
	for _, w := range strings.Fields(doc) {
		if len(line)+1+len(w) > 88 {
			b.WriteString(line + "\n")
			line = "#"
		}
		line += " " + w
	}
	return b.String() + line + "\n"
}
