package hwraid

// Action is what a Change does.
type Action string

// The values are stored.
const (
	Create Action = "create"
	Delete Action = "delete"
)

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
