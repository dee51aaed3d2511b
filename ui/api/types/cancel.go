package types

// CancelRequest is the optional precondition of cancelling a task, a batch or the tasks of a selection.
type CancelRequest struct {
	Writing []string `json:"writing,omitzero" doc:"IDs of the tasks that may be cancelled while they write to disk. If this list is present, even empty, other tasks that have begun to write continue. Tasks that have not begun are always cancelled"`
}

// Cancellation says what cancelling an open task would leave behind.
type Cancellation struct {
	TaskID  string `json:"task_id"`
	Name    string `json:"name" doc:"Name of the machine, or its MAC address if it has not been seen"`
	Writing bool   `json:"writing,omitempty" doc:"Whether the task has begun to write to disk"`
	Erase   bool   `json:"erase,omitempty" doc:"Whether the task only erases"`
	Leaves  string `json:"leaves" doc:"Description of the state in which cancelling leaves the machine"`
}
