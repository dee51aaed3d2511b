package types

import "github.com/lpmos/lpmos/agent/wire"

// DiskRole says what erasing a disk would destroy.
type DiskRole string

// The roles of a disk.
const (
	RoleBlank DiskRole = "blank"
	RoleOS    DiskRole = "os"
	RoleData  DiskRole = "data"
)

// DiskContents describes one disk of a plan.
type DiskContents struct {
	wire.DiskID
	Role     DiskRole `json:"role" enum:"blank,os,data"`
	Text     string   `json:"text" doc:"OS and filesystems on the disk, such as: ext4 \"archive\", mounted at /srv"`
	ReadOnly bool     `json:"read_only,omitempty" doc:"Whether the disk is read-only and therefore cannot be erased"`
	Unseen   bool     `json:"unseen,omitempty" doc:"Whether the disk was empty at the last install and has not been read since. The OS may have used it, so its role is data"`

	RAIDLevel string `json:"raid_level,omitempty" doc:"In a review, the level of the hardware RAID volume that the disk is, if the BMC has reported it"`
}

// AnyContents is what BatchApproval.AnyContents would do for one machine.
type AnyContents struct {
	Disks []wire.DiskID `json:"disks,omitempty" doc:"Disks that would be erased whatever they now hold"`
	Limit string        `json:"limit,omitempty" doc:"Why changed contents could still have to be approved again"`

	Required bool `json:"required,omitempty" doc:"Whether the approval is refused without any_contents, because no agent has read a disk since an installer wrote it"`

	OnlyOldOS bool `json:"only_old_os,omitempty" doc:"Whether any_contents needs no has_data, because it covers only the disks of the OS that an installer wrote, and the reinstall erases no other data"`
}

// MayExceedOldOS reports whether an approval by identity has to confirm the loss of data. It accepts a nil receiver.
func (a *AnyContents) MayExceedOldOS() bool { return a != nil && len(a.Disks) > 0 && !a.OnlyOldOS }

// PlanDisks is what a review says about the disks of a plan, beyond the plan itself.
type PlanDisks struct {
	DiskContents []DiskContents `json:"disk_contents,omitempty" doc:"Contents of each disk in the plan. Omitted in task lists"`
	OthersAtRisk bool           `json:"others_at_risk,omitempty" doc:"Whether the user data partitions or formats disks, which may erase disks that LPMOS does not touch"`
}

// ContentsOf returns the description of a disk, which is empty if the node has sent none.
func (p PlanDisks) ContentsOf(id wire.DiskID) DiskContents {
	for _, d := range p.DiskContents {
		if d.DiskID == id {
			return d
		}
	}
	return DiskContents{}
}

// IsAtRisk reports whether the user data may erase a disk that LPMOS leaves alone.
func (p PlanDisks) IsAtRisk(id wire.DiskID) bool { return p.OthersAtRisk && !p.ContentsOf(id).ReadOnly }
