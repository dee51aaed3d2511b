package confirm

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/types"
)

// ActionAtRisk stands in place of "keep" for a disk that LPMOS leaves alone, but that the user data may erase.
const ActionAtRisk = "AT RISK"

// isCD reports whether a device is a read-only ISO image, such as a BMC's virtual CD. Reviews do not list it as a disk.
func isCD(d types.DiskContents) bool {
	return d.ReadOnly && strings.Contains(d.Text, "iso9660")
}

// KeptDisks returns the disks that a review lists as untouched.
func KeptDisks(m types.ReviewRow) []types.DiskSummary {
	return slices.DeleteFunc(slices.Clone(m.Untouched), func(kept types.DiskSummary) bool {
		return slices.ContainsFunc(m.DiskContents, func(d types.DiskContents) bool {
			return isCD(d) && d.String() == kept.ID && d.Text == kept.ContentsText
		})
	})
}

// MayHoldData reports whether a disk was blank when it was last read, but may have been used since.
func MayHoldData(d wire.PlanDisk, described types.PlanDisks) bool {
	return d.Contents.Blank() && described.ContentsOf(d.DiskID).Role == types.RoleData
}

// lossLines says what is lost with a disk, and then lists its partitions.
func lossLines(c wire.Contents, described types.DiskContents) []string {
	if c.Blank() && described.Role == types.RoleData {
		return []string{"MAY HOLD DATA: " + described.Text}
	}
	if c.Blank() || described.Role == "" {
		return Contents(c, described.Role)
	}
	loss := described.Text
	switch described.Role {
	case types.RoleData:
		loss = "DATA WILL BE LOST: " + described.Text
	case types.RoleOS:
		loss = "old OS: " + described.Text
	}
	c.OS, c.Signatures, c.Unreadable = "", nil, "" // the description has them
	return append([]string{loss}, details(c)...)
}

func showContents(w io.Writer, described types.DiskContents) {
	if described.Text != "" {
		cli.Row(w, " ", "  "+described.Text)
	}
}

// Contents lists what is on a disk. The role may be empty.
func Contents(c wire.Contents, role types.DiskRole) []string {
	if c.Blank() && role == types.RoleData {
		return []string{"not seen since the install"}
	}
	if c.Blank() {
		return []string{"empty"}
	}
	if role != "" && role != types.RoleOS {
		c.OS = "" // the agent guesses one from any file system
	}
	return details(c)
}

func details(c wire.Contents) (lines []string) {
	if c.OS != "" {
		lines = append(lines, "OS: "+c.OS)
	}
	for _, p := range c.Partitions {
		words := cli.JoinWords(p.Type, p.Filesystem, p.Label, p.FSLabel)
		lines = append(lines, fmt.Sprintf("partition %d: %s %s", p.Number, cli.Size(p.SizeBytes), words))
	}
	if len(c.Signatures) > 0 {
		lines = append(lines, "contains: "+strings.Join(c.Signatures, ", "))
	}
	if c.Marker != nil {
		lines = append(lines, "installed by task "+c.Marker.TaskID)
	}
	if c.Unreadable != "" {
		lines = append(lines, "unreadable: "+c.Unreadable)
	}
	return lines
}
