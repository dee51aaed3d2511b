package types

import "time"

// EveryBootRequest is the body of PUT /machines/{id}/every-boot.
type EveryBootRequest struct {
	Profile string `json:"profile" maxLength:"64" doc:"Boot profile name. The profile must not erase disks"`
	Digest  string `json:"digest,omitempty" maxLength:"64" doc:"Expected digest of the boot profile. If specified, the request fails if the profile has changed"`
}

// EveryBoot is the profile that a machine boots in place of its disk.
type EveryBoot struct {
	Profile string    `json:"profile"`
	By      string    `json:"by"`
	At      time.Time `json:"at" doc:"When the profile was assigned"`
}
