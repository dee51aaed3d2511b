package hwraid

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"strconv"
	"strings"
)

// Action is what a Change does.
type Action string

// The values are stored.
const (
	Create Action = "create"
	Delete Action = "delete"
)

// MayHoldData stands for the contents of a drive that the agent cannot read. Approvals are bound to it.
const MayHoldData = "may hold data"

// Change creates or deletes one volume. An approval is bound to all of it.
type Change struct {
	Action     Action `json:"action" doc:"create or delete"`
	Controller string `json:"controller" doc:"ID of the controller"`
	Level      string `json:"level,omitempty"`
	// Volume and WWN name the volume to delete.
	Volume string `json:"volume,omitempty"`
	WWN    string `json:"wwn,omitempty"`
	// Drives are the volume's members, in the controller's order.
	Drives []Drive `json:"drives"`
}

// DriveNames returns each member's serial number or, for a dead drive without one, its bay.
func (c Change) DriveNames() (names []string) {
	for _, d := range c.Drives {
		names = append(names, cmp.Or(d.Serial, d.Bay, d.ID))
	}
	return names
}

// Hash binds an approval to the change, and to the hash of what the drives hold.
func (c Change) Hash(contents string) string {
	parts := []string{contents, string(c.Action), c.Controller, c.Level, c.Volume, c.WWN}
	for _, d := range c.Drives {
		parts = append(parts, d.ID, d.Serial, strconv.FormatUint(d.SizeBytes, 10))
	}
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return hex.EncodeToString(sum[:])
}
