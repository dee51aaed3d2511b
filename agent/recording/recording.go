// Package recording saves everything that the agent reads from a machine in one anonymized text file, and replays that
// data to the parsers. This turns hardware that only a user has into a test case.
package recording

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/lpmos/lpmos/agent/inventory"
	"github.com/lpmos/lpmos/agent/wire"
)

const (
	// Format is the version of the file. It rises only if older builds would misread a file.
	Format = 1
	// MaxBytes is the size of the largest file.
	MaxBytes = 8 << 20
	// maxEntries of a directory bound the time of a replay, which compares each disk with every other.
	maxEntries = 4096
)

// Origin says where a recording was made.
type Origin string

// The origins.
const (
	OriginAgent     Origin = "boot image"
	OriginLinux     Origin = "running Linux"
	OriginSimulator Origin = "simulator"
)

// Recording is the file. What comes from Parse is as untrusted as an agent's report.
type Recording struct {
	Format int    `json:"lpmos_recording"`
	Agent  string `json:"agent"` // its version
	Origin Origin `json:"origin"`
	// Inventory and Readings are what that agent concluded.
	Inventory wire.Inventory `json:"inventory"`
	Readings  wire.Readings  `json:"readings"`
	// Failure is the last erase or install that has failed since the machine started.
	Failure *Failure `json:"failure,omitempty"`
	// Answers is nil for a simulated machine.
	Answers   *Answers `json:"answers,omitempty"`
	KernelLog []string `json:"kernel_log,omitempty"`
}

// Answers holds the data that was read from the machine. Files are keyed by the requested path, and NICs and disks by
// their kernel names. Anything that did not exist is omitted.
type Answers struct {
	Arch    string `json:"arch"`
	BootMAC string `json:"boot_mac,omitempty"`

	Files    map[string]Data     `json:"files,omitempty"`
	Dirs     map[string][]string `json:"directories,omitempty"`
	Links    map[string]string   `json:"links,omitempty"`
	Resolved map[string]string   `json:"resolved,omitempty"`
	Present  map[string]bool     `json:"present,omitempty"`

	Cards map[string]*Card `json:"cards,omitempty"`
	Disks map[string]*Disk `json:"disks,omitempty"`
	// BMC is empty if the kernel has found none.
	BMC []Exchange `json:"bmc,omitempty"`
}

// Card holds the information from a NIC's driver, and the LLDP frames that the NIC received.
type Card struct {
	inventory.Card
	CommonSpeed int    `json:"common_speed,omitempty"`
	LLDP        []Data `json:"lldp,omitempty"` // the last frame of each sender
	// NoNeighbour is as in wire.Port. It rests on how long the agent had listened.
	NoNeighbour string `json:"no_neighbour,omitempty"`
}

// Disk is what a disk, an NVMe controller or an optical drive said.
type Disk struct {
	Unopened string     `json:"unopened,omitempty"` // why it could not be opened for commands
	Commands []Exchange `json:"commands,omitempty"`
	// Stored and HoldsSeed stand for its sectors, which are never recorded.
	Stored    *inventory.Stored `json:"stored,omitempty"`
	HoldsSeed bool              `json:"holds_seed,omitempty"`
}

// Parse reads a file.
func Parse(file []byte) (*Recording, error) {
	if len(file) > MaxBytes {
		return nil, fmt.Errorf("the file exceeds the limit of %d MiB for hardware recordings", MaxBytes>>20)
	}
	var head struct {
		Format int `json:"lpmos_recording"`
	}
	err := json.Unmarshal(file, &head)
	switch {
	case err != nil:
		return nil, fmt.Errorf("invalid or truncated hardware recording: %w", err)
	case head.Format <= 0:
		return nil, errors.New("not a hardware recording; create one with lpmos machine record or lpmos-agent --record")
	case head.Format > Format:
		return nil, fmt.Errorf("the recording uses format %d, but this version supports only format %d; upgrade LPMOS", head.Format, Format)
	}
	var r Recording
	if err := json.Unmarshal(file, &r); err != nil {
		return nil, fmt.Errorf("the recording is corrupt: %w", err)
	}
	if r.Answers != nil {
		for name, entries := range r.Answers.Dirs {
			if len(entries) > maxEntries {
				return nil, fmt.Errorf("directory %.80q in the recording has more than %d entries", name, maxEntries)
			}
		}
	}
	return &r, nil
}

// FromConclusions returns the anonymous file of a machine that has no answers to record, as a simulated one.
func FromConclusions(version string, inv wire.Inventory, readings wire.Readings) ([]byte, error) {
	r := Recording{Format: Format, Agent: version, Origin: OriginSimulator, Inventory: inv, Readings: readings}
	return r.Anonymous(Private{})
}

func (r *Recording) encode() ([]byte, error) {
	var file bytes.Buffer
	encoder := json.NewEncoder(&file)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", " ")
	if err := encoder.Encode(r); err != nil {
		return nil, err
	}
	if file.Len() > MaxBytes {
		return nil, fmt.Errorf("the recording would exceed the limit of %d MiB", MaxBytes>>20)
	}
	return file.Bytes(), nil
}
