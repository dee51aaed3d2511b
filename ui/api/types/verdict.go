package types

import "slices"

// InstallVerdict says whether a machine can be installed, whatever the image and the settings. The zero value says
// that nothing speaks against it.
type InstallVerdict struct {
	Obstacles   []Obstacle `json:"obstacles,omitempty" doc:"Reasons a new install is blocked: id_conflict, out_of_service, protected, busy, no_disk, unexpected or policy"`
	Concerns    []string   `json:"concerns,omitempty" doc:"Reasons an install is likely to fail. These only block the install if the policy requires it"`
	Text        string     `json:"text,omitempty" doc:"Description of the first reason an install is blocked or, if it is not blocked, of the reasons it is likely to fail"`
	Unsettled   string     `json:"unsettled,omitempty" doc:"Other issue that needs attention but does not block installs, such as a disk removed without an erase or a blocked pool operation"`
	NoKey       string     `json:"no_key,omitempty" doc:"Warning that this cluster has no readable recovery key for the encrypted OS. Needs attention but does not block installs"`
	Revoked     string     `json:"revoked,omitempty" doc:"Warning that the machine's Secure Boot revocation level (SBAT) rejects an installed bootloader. Needs attention but does not block installs"`
	NeedsPerson bool       `json:"needs_person,omitempty" doc:"Whether an operator must repair the machine, accept its hardware as it is, or take it out of service"`
}

// Obstacle is a reason why a machine cannot be installed.
type Obstacle string

// The obstacles.
const (
	ObstacleIDConflict   Obstacle = "id_conflict"
	ObstacleOutOfService Obstacle = "out_of_service"
	ObstacleProtected    Obstacle = "protected"
	ObstacleBusy         Obstacle = "busy" // with a task or a one-time boot
	ObstacleNoDisk       Obstacle = "no_disk"
	ObstacleUnexpected   Obstacle = "unexpected"
	ObstaclePolicy       Obstacle = "policy" // which refuses its concerns
)

// The summaries of a verdict without an obstacle.
const (
	VerdictReady   = "ready"
	VerdictConcern = "concern"
)

// Has reports whether that is among the obstacles.
func (v InstallVerdict) Has(o Obstacle) bool { return slices.Contains(v.Obstacles, o) }

// Summary is the verdict in one word, by which machines are counted.
func (v InstallVerdict) Summary() string {
	switch {
	case len(v.Obstacles) > 0:
		return string(v.Obstacles[0])
	case len(v.Concerns) > 0:
		return VerdictConcern
	}
	return VerdictReady
}
