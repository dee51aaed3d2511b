package types

// UserDataAcceptance is the body of POST /machines/{id}/accept-user-data and accept-silence.
type UserDataAcceptance struct {
	TaskID string `json:"task_id" maxLength:"256" doc:"The task_id in the machine's installed field. The request fails if the machine has been reinstalled since"`
}
