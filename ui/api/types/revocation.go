package types

// Revocation names the bootloaders on a machine's disks that its SBAT level revokes.
type Revocation struct {
	Bootloaders []string `json:"bootloaders" doc:"Description of each revoked bootloader file"`
	Steps       []string `json:"steps" doc:"Steps to make the OS bootable again"`
}
