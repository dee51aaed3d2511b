// Package hostnet compares a node's configuration with its host's network. It remembers the interfaces and addresses
// that the node has used, which tells a fault of the host from a typo, and it says how to fix each fault.
package hostnet

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"net/netip"
	"os"
	"path/filepath"
	"slices"

	"github.com/lpmos/lpmos/agent/plain/atomicfile"
)

// The names of the file in the data directory, and of a partial copy that a crash of 0.8.0 or earlier may have left.
const (
	File     = "host-network"
	TempFile = File + ".tmp"
)

// Used holds the interfaces and listen addresses that a node has run with. The zero value is empty.
type Used struct {
	// Interfaces has the addresses at which each interface was last served, the primary address first.
	Interfaces map[string][]netip.Prefix `json:"interfaces"`
	// IPv6 has the address at which each interface was last served over IPv6.
	IPv6 map[string]netip.Prefix `json:"ipv6,omitempty"`
	// Listeners has the IP address of each listen address, by its host as configured.
	Listeners map[string]netip.Addr `json:"listeners"`

	unsaved bool
}

// Load reads the file of a data directory. On an error, the result is empty.
func Load(dataDir string) (Used, error) {
	path := filepath.Join(dataDir, File)
	content, err := os.ReadFile(path)
	if err != nil {
		return Used{}, err
	}
	// The checksum keeps a flipped bit from turning into a network that the node would claim.
	text, _, _ := bytes.Cut(content, []byte("\n"))
	var u Used
	if !bytes.Equal(content, withChecksum(text)) || json.Unmarshal(text, &u) != nil {
		return Used{}, fmt.Errorf("%s is damaged", path)
	}
	return u, nil
}

func withChecksum(text []byte) []byte {
	return fmt.Appendf(nil, "%s\n%08x\n", text, crc32.ChecksumIEEE(text))
}

// Save replaces the file atomically, if anything has changed.
func (u *Used) Save(dataDir string) error {
	if !u.unsaved {
		return nil
	}
	text, err := json.Marshal(u)
	if err != nil {
		return err
	}
	if err := atomicfile.Write(filepath.Join(dataDir, File), withChecksum(text), 0o600); err != nil {
		return err
	}
	u.unsaved = false
	return nil
}

func (u *Used) setInterface(name string, addresses []netip.Prefix) {
	if old, ok := u.Interfaces[name]; ok && slices.Equal(old, addresses) {
		return
	}
	if u.Interfaces == nil {
		u.Interfaces = map[string][]netip.Prefix{}
	}
	u.Interfaces[name] = addresses
	u.unsaved = true
}

// SetListener notes that the node listens on an address. host is its name in the configuration.
func (u *Used) SetListener(host string, addr netip.Addr) {
	if u.Listeners[host] == addr || addr.IsLoopback() || addr.IsUnspecified() {
		return
	}
	if u.Listeners == nil {
		u.Listeners = map[string]netip.Addr{}
	}
	u.Listeners[host] = addr
	u.unsaved = true
}

func (u *Used) hasAddress(addr netip.Addr) bool {
	for _, listener := range u.Listeners {
		if listener == addr {
			return true
		}
	}
	for _, own := range u.IPv6 {
		if own.Addr() == addr {
			return true
		}
	}
	for _, addresses := range u.Interfaces {
		if slices.ContainsFunc(addresses, func(p netip.Prefix) bool { return p.Addr() == addr }) {
			return true
		}
	}
	return false
}
