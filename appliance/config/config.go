// Package config reads a node's configuration: a strict YAML file, then LPMOS_… variables, then flags,
// each overriding the previous. The reference file, the flags and the variables are all generated from
// Keys, so that none can be forgotten.
package config

import (
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/netboot"
)

// Config is a node's configuration.
type Config struct {
	Region          string        `yaml:"region"`
	Name            string        `yaml:"name"`
	DataDir         string        `yaml:"data_dir"`
	User            string        `yaml:"user"` // empty: lpmos, or a fixed user id
	Listen          string        `yaml:"listen"`
	TLSCert         string        `yaml:"tls_cert"`
	TLSKey          string        `yaml:"tls_key"`
	Hosts           []string      `yaml:"hosts"`
	PublicURL       string        `yaml:"public_url"`
	TrustedProxies  []string      `yaml:"trusted_proxies"`
	BootPort        int           `yaml:"boot_port"`
	Interfaces      []Interface   `yaml:"interfaces"`
	Reservations    []Reservation `yaml:"reservations"`
	KernelArgs      string        `yaml:"kernel_args"`
	UEFILoader      string        `yaml:"uefi_loader"`
	HTTPSBoot       string        `yaml:"https_boot"`
	ElectionTimeout time.Duration `yaml:"election_timeout"`
	ReleaseAfter    time.Duration `yaml:"release_after"`
	QuietRouters    bool          `yaml:"no_router_advertisement"`
	TFTPOnePort     bool          `yaml:"tftp_single_port"`
	CopyLimit       int           `yaml:"copy_limit"` // megabytes per second; 0 for no limit
	SendLimit       int           `yaml:"send_limit"` // likewise
	NoSharing       bool          `yaml:"no_sharing"`
	FetchFrom       []string      `yaml:"fetch_from"` // networks, see FetchPrefixes
	Catalog         string        `yaml:"catalog"`    // a file; empty for the built-in one
	CatalogMirror   string        `yaml:"catalog_mirror"`
	LogLevel        string        `yaml:"log_level"`
	LogFormat       string        `yaml:"log_format"`
	UIDir           string        `yaml:"ui_dir"`

	ClusterListen  string `yaml:"cluster_listen"`
	ClusterAddress string `yaml:"cluster_address"` // empty: same as cluster_listen

	IsReleaseAfterSet bool `yaml:"-"` // and not just the default
}

// ReleaseUnasked is how long the agent holds a machine that nobody has asked for, and that may have an OS.
func (c Config) ReleaseUnasked() time.Duration {
	if c.IsReleaseAfterSet {
		return c.ReleaseAfter
	}
	return time.Minute
}

// Error is a mistake in the configuration, with its location and a hint.
type Error struct {
	Where string // "FILE:LINE:COLUMN", "--flag" or "LPMOS_NAME"
	Text  string
	Hint  string
}

func (e *Error) Error() string { return e.Where + ": " + e.Text }

// fileKeys are all keys a file may hold, at any level.
func fileKeys() []string {
	keys := []string{"name", "network", "networks", "machine", "address"}
	for _, k := range settings {
		keys = append(keys, k.name)
	}
	for _, k := range Keys {
		keys = append(keys, k.Name)
	}
	return keys
}

// check validates the configuration as a whole. Errors name the key. lenient accepts what earlier
// releases accepted.
func (c Config) check(lenient bool) error {
	fault := func(key, format string, args ...any) error {
		return &Error{Where: key, Text: fmt.Sprintf(format, args...)}
	}
	seen := map[string]bool{}
	servedOn := map[netip.Prefix]string{}
	for n, i := range c.Interfaces {
		key := fmt.Sprintf("interfaces[%d]", n)
		if i.Name == "" {
			return fault(key, "an interface name is required, such as eno2")
		}
		if seen[i.Name] {
			return fault(key, "interface %s is listed twice", i.Name)
		}
		seen[i.Name] = true
		if err := i.check(); err != nil {
			return fault(key, "%s", err)
		}
		networks, _ := i.ipv6Networks() // check has validated them
		for _, network := range networks {
			if servedOn[network] != "" {
				return fault(key, "network %s is listed on both %s and %s; keep it on one interface", network, servedOn[network], i.Name)
			}
			servedOn[network] = i.Name
		}
	}
	reserved := map[netip.Addr]bool{}
	for n, r := range c.Reservations {
		key := fmt.Sprintf("reservations[%d]", n)
		if r.Machine == "" {
			return fault(key, "specify the machine by MAC address, UUID or serial number")
		}
		// Anything else may be a serial number, unless it looks like a mistyped MAC.
		if _, err := wire.ParseMAC(r.Machine); err != nil && !lenient && wire.MeansMAC(r.Machine) {
			return fault(key, "%v", err)
		}
		kept, err := r.Netboot()
		if err != nil {
			return fault(key, "%v", err)
		}
		if reserved[kept.Addr] {
			return fault(key, "%s is reserved twice", kept.Addr)
		}
		reserved[kept.Addr] = true
	}
	for n, s := range c.FetchFrom {
		if p, err := netip.ParsePrefix(s); err != nil || p != p.Masked() {
			return fault(fmt.Sprintf("fetch_from[%d]", n), "invalid network %q; use CIDR notation, such as 127.0.0.1/32 or fd00::/8", s)
		}
	}
	if c.CatalogMirror != "" && !isFolderURL(c.CatalogMirror) {
		return fault("catalog_mirror", "must be a directory URL, such as https://mirror.example.org/images")
	}
	if err := checkListen(c.Listen); err != nil && !(lenient && c.Listen == "") {
		return err
	}
	if err := c.checkProxy(); err != nil {
		return err
	}
	if err := c.checkCluster(); err != nil {
		return err
	}
	if err := netboot.ValidateKernelArgs(c.KernelArgs); err != nil {
		return fault("kernel_args", "%s", strings.TrimPrefix(err.Error(), "kernel_args: "))
	}
	switch {
	case (c.TLSCert == "") != (c.TLSKey == ""):
		return fault("tls_cert", "tls_cert and tls_key must be set together")
	case c.HTTPSBoot == "tls_cert" && c.TLSCert == "":
		return fault("https_boot", "tls_cert is not set; set it, or use https_boot: cluster")
	case c.DataDir == "":
		return fault("data_dir", "a data directory is required")
	case c.BootPort < 1 || c.BootPort > 65535:
		return fault("boot_port", "invalid port %d", c.BootPort)
	case c.ElectionTimeout < 100*time.Millisecond || c.ElectionTimeout > 4*time.Second:
		return fault("election_timeout", "must be between 100ms and 4s")
	case c.ReleaseAfter < 0:
		return fault("release_after", "must not be negative")
	case !validLimit(c.CopyLimit):
		return fault("copy_limit", badLimit, c.CopyLimit)
	case !validLimit(c.SendLimit):
		return fault("send_limit", badLimit, c.SendLimit)
	case c.Region == "" || c.Name == "":
		return fault("region", "the node name and region are required")
	}
	return nil
}

func isFolderURL(address string) bool {
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" || strings.ContainsAny(address, "?#") {
		return false
	}
	return u.Scheme == "http" || u.Scheme == "https"
}

const badLimit = "invalid limit %d; specify megabytes per second, such as 100, or 0 for no limit"

func validLimit(megabytes int) bool { return megabytes >= 0 && megabytes <= 100_000 }

// FetchPrefixes returns the networks of fetch_from, which check has validated.
func (c Config) FetchPrefixes() []netip.Prefix {
	var out []netip.Prefix
	for _, s := range c.FetchFrom {
		if p, err := netip.ParsePrefix(s); err == nil {
			out = append(out, p)
		}
	}
	return out
}

// Level returns log_level, or info if it is not set.
func (c Config) Level() (level slog.Level) {
	if err := level.UnmarshalText([]byte(c.LogLevel)); err != nil {
		return slog.LevelInfo
	}
	return level
}

// NetbootReservations converts the reservations for package netboot.
func (c Config) NetbootReservations() (all []netboot.Reservation, err error) {
	for _, r := range c.Reservations {
		one, err := r.Netboot()
		if err != nil {
			return nil, err
		}
		all = append(all, one)
	}
	return all, nil
}

// checkListen rejects an address that the node could not listen on.
func checkListen(address string) error {
	fault := func(hint, format string, args ...any) error {
		return &Error{Where: "listen", Text: fmt.Sprintf(format, args...), Hint: hint}
	}
	if fd, ok := strings.CutPrefix(address, "fd:"); ok {
		if n, err := strconv.ParseUint(fd, 10, 16); err != nil || n < 3 {
			return fault("use a file descriptor of 3 or higher, such as fd:3", "invalid inherited socket %q", address)
		}
		return nil
	}
	_, port, err := net.SplitHostPort(address)
	if _, isPort := strconv.ParseUint(address, 10, 16); err != nil && isPort == nil {
		return fault(fmt.Sprintf("use 127.0.0.1:%s for local access only, or :%[1]s to listen on all interfaces", address), "%q is a port without an address", address)
	}
	if err != nil {
		return fault("use HOST:PORT, such as 127.0.0.1:8080", "invalid address %q", address)
	}
	if _, err := net.LookupPort("tcp", port); err != nil {
		return fault("use HOST:PORT, such as 127.0.0.1:8080", "invalid port %q", port)
	}
	return nil
}

// checkCluster rejects addresses at which no other node could reach this one.
func (c Config) checkCluster() error {
	host, _, err := splitAddress(c.ClusterListen)
	if err != nil {
		return &Error{Where: "cluster_listen", Text: err.Error()}
	}
	if c.ClusterAddress == "" {
		if ip, err := netip.ParseAddr(host); host == "" || err == nil && ip.IsUnspecified() {
			return &Error{Where: "cluster_listen", Text: fmt.Sprintf("%s is a wildcard address", c.ClusterListen),
				Hint: "set cluster_address to the address that other nodes should connect to"}
		}
		return nil
	}
	host, port, err := splitAddress(c.ClusterAddress)
	if err != nil {
		return &Error{Where: "cluster_address", Text: err.Error()}
	}
	if ip, err := netip.ParseAddr(host); host == "" || port == 0 || err == nil && ip.IsUnspecified() {
		return &Error{Where: "cluster_address", Text: fmt.Sprintf("other nodes cannot connect to %s; use a specific address and port, such as 10.0.0.1:4747", c.ClusterAddress)}
	}
	return nil
}

func splitAddress(address string) (host string, port uint16, err error) {
	host, text, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0, fmt.Errorf("invalid address %q; use HOST:PORT, such as 10.0.0.1:4747", address)
	}
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return "", 0, fmt.Errorf("invalid port %q", text)
	}
	return host, uint16(n), nil
}
