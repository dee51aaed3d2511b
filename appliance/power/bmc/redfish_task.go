package bmc

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
)

// A BMC may answer a change with 202, and carry it out in a task. Only that task says why it has failed.

// maxTaskReads is how often the task behind a changed setting is read before the setting itself is.
const maxTaskReads = 5

// failedTask is the error of a task that has ended without doing its work.
type failedTask struct{ task resource }

// Error has all of the task's messages, so that mentions finds their ids.
func (f *failedTask) Error() string {
	var all []string
	for _, m := range f.task.Messages {
		all = append(all, m.MessageID, m.Message)
	}
	return strings.Join(all, " ")
}

// reason leaves out the messages that only tell how the task went.
func (f *failedTask) reason() string {
	var causes, others []string
	for _, m := range f.task.Messages {
		text := cmp.Or(m.Message, m.MessageID)
		if strings.HasPrefix(m.MessageID, "TaskEvent.") || cmp.Or(m.MessageSeverity, m.Severity) == "OK" {
			others = append(others, text)
		} else {
			causes = append(causes, text)
		}
	}
	if len(causes) == 0 && len(others) > 0 {
		return others[len(others)-1]
	}
	return cmp.Or(strings.Join(causes, " "), f.task.TaskState)
}

func (f *failedTask) isInternal() bool { return mentions(f, "InternalError") }

func (r resource) taskHasFailed() bool {
	if r.TaskState == "Completed" {
		return r.TaskStatus == "Critical"
	}
	return slices.Contains([]string{"Exception", "Killed", "Cancelled"}, r.TaskState)
}

// taskOf returns the link to the task behind an answer, or "" if there is none or it has ended.
func taskOf(answer *reply) (link string, failure error) {
	if answer.status != http.StatusAccepted {
		return "", nil
	}
	task, _ := readResource(answer.body) // the body is optional
	switch {
	case task.taskHasFailed():
		return "", &failedTask{task}
	case task.TaskState == "Completed":
		return "", nil
	case task.TaskState != "" && task.Self != "": // it outlasts the monitor that Location names
		return task.Self, nil
	}
	return cmp.Or(answer.header.Get("Location"), task.Self), nil
}

// readTask looks at a task or its monitor. When the work has ended, a monitor gives the answer that
// the request itself would have had.
func (s *redfishSession) readTask(ctx context.Context, link string) (running bool, failure error) {
	answer, err := s.send(ctx, http.MethodGet, link, nil, nil)
	switch {
	case isUnanswered(err) || httpStatus(err) == http.StatusServiceUnavailable:
		return true, nil
	case httpStatus(err) == http.StatusNotFound: // an iDRAC shows a new task only after a moment
		return true, nil
	case isAbsent(err) || httpStatus(err) == http.StatusForbidden:
		return false, nil
	}
	if refusal, ok := errors.AsType[*reply](err); ok {
		answer = refusal
	} else if err != nil { // the link leads nowhere
		return false, nil
	}
	task, _ := readResource(answer.body)
	switch {
	case task.taskHasFailed():
		return false, &failedTask{task}
	case err != nil:
		return false, err
	case task.TaskState != "":
		return task.TaskState != "Completed", nil
	}
	return answer.status == http.StatusAccepted, nil
}

// awaitTask gives the task behind an answer a short while to end.
func (s *redfishSession) awaitTask(ctx context.Context, answer *reply, reads int) error {
	link, failure := taskOf(answer)
	if link == "" {
		return failure
	}
	for range reads {
		running, failure := s.readTask(ctx, link)
		if !running {
			return failure
		}
		if err := plain.Sleep(ctx, s.patience.pause); err != nil {
			return err
		}
	}
	return nil
}
