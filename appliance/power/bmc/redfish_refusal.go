package bmc

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// reply is a BMC's answer. One that is no success is also the request's error.
type reply struct {
	status int
	header http.Header
	body   []byte
}

func (r *reply) Error() string { return fmt.Sprintf("%d: %s", r.status, r.body) }

// message is an entry of an error or a task.
type message struct {
	Message, MessageID        string
	Severity, MessageSeverity string
}

// message returns the reason for a refusal, or the whole body if that is no Redfish error.
func (r *reply) message() string {
	var body struct {
		Error *struct {
			Message string
			Details []message `json:"@Message.ExtendedInfo"`
		}
		Details    []message `json:"@Message.ExtendedInfo"` // OpenBMC
		OfPassword []message `json:"Password@Message.ExtendedInfo"`
	}
	_ = json.Unmarshal(r.body, &body) // whatever could be read will do
	outside := append(body.OfPassword, body.Details...)
	switch {
	case body.Error == nil && len(outside) > 0:
		return cmp.Or(outside[0].Message, outside[0].MessageID)
	case body.Error == nil:
		return string(r.body)
	case len(body.Error.Details) == 0:
		return body.Error.Message
	}
	return cmp.Or(body.Error.Details[0].Message, body.Error.Details[0].MessageID, body.Error.Message)
}

// isRedfish tells a Redfish service from a web server that refuses every path.
func (r *reply) isRedfish() bool {
	return r.header.Get("OData-Version") != "" || mentions(r, "@Message.ExtendedInfo", `"Base.1.`)
}

// retryAfter reads the header of that name, which holds seconds or a date by the BMC's own clock.
func retryAfter(err error) time.Duration {
	r, ok := errors.AsType[*reply](err)
	if !ok {
		return 0
	}
	text := r.header.Get("Retry-After")
	if seconds, err := strconv.ParseUint(text, 10, 31); err == nil {
		return time.Duration(max(seconds, 1)) * time.Second
	}
	then, err := http.ParseTime(text)
	if err != nil {
		return 0
	}
	now, err := http.ParseTime(r.header.Get("Date"))
	if err != nil {
		now = time.Now()
	}
	return max(then.Sub(now), time.Second)
}

// explain turns any failure to do something into an *Error.
func (s *redfishSession) explain(ctx context.Context, what string, err error) error {
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	}
	return s.describe(what, err)
}

func (s *redfishSession) describe(what string, err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	if failed, ok := errors.AsType[*url.Error](err); ok {
		text := "the BMC is not responding over Redfish"
		if errno, ok := errors.AsType[syscall.Errno](err); ok {
			text += " (" + errno.Error() + ")"
		} else if !failed.Timeout() {
			text += " (" + s.target.clean(failed.Err.Error()) + ")"
		}
		return &Error{Kind: KindUnreachable, Text: text, Hint: hintUnreachable}
	}

	e := &Error{Kind: KindRefused, Text: "the BMC refused to " + what + ": " + s.words(err), Hint: hintRefused, RetryAfter: retryAfter(err)}
	task, isTask := errors.AsType[*failedTask](err)
	switch {
	case isTask:
		e.Text = "the BMC accepted the request to " + what + ", but the operation failed: " + s.words(err)
		e.Hint = "Check the BMC log."
		e.Glitch = notNow(err) || task.isInternal()
	case httpStatus(err) == 0:
		e.Text = "the BMC returned an invalid Redfish response: " + s.words(err)
		e.Glitch = true // one that is starting may answer with a web page
	case demandsNewPassword(err):
		e.Kind = KindPassword
		e.Text = "the BMC requires a change of its initial password: " + s.words(err)
		e.Hint = "Change the initial password with lpmos bmc discover NETWORK --new-password-file FILE, or change it on the BMC and update it in LPMOS."
		e.needsNewPassword = true
	case notNow(err):
		e.Kind, e.Hint = KindBusy, hintBusy
	case httpStatus(err) == http.StatusForbidden:
		e.Hint = hintRole + " If Redfish requires a license on this BMC, prefix the BMC address with ipmi://."
	case isServerError(err):
		e.Text = "the BMC failed to " + what + ": " + s.words(err)
		e.Glitch = true
	}
	return e
}

// describeGap is describe for a resource that the BMC has listed. Such a link is often dead for only a moment.
func (s *redfishSession) describeGap(what string, err error) *Error {
	e := *s.describe(what, err)
	e.Glitch = e.Glitch || isAbsent(err)
	return &e
}

// words quotes the BMC's own message.
func (s *redfishSession) words(err error) string {
	if task, ok := errors.AsType[*failedTask](err); ok {
		return `"` + s.target.clean(task.reason()) + `"`
	}
	r, ok := errors.AsType[*reply](err)
	if !ok {
		return s.target.clean(err.Error())
	}
	message := s.target.clean(r.message())
	if message == "" || message[0] == '<' { // a web page
		message = http.StatusText(r.status)
	}
	return fmt.Sprintf(`"%s" (HTTP %d)`, message, r.status)
}

// httpStatus returns the status of a refusal, and 0 for anything else.
func httpStatus(err error) int {
	if r, ok := errors.AsType[*reply](err); ok {
		return r.status
	}
	return 0
}

// mentions looks for message ids anywhere in a refusal: vendors put them in different places.
func mentions(err error, ids ...string) bool {
	return err != nil && slices.ContainsFunc(ids, func(id string) bool { return strings.Contains(err.Error(), id) })
}

// notNow reports whether a refused request may be accepted later.
func notNow(err error) bool {
	switch httpStatus(err) {
	case http.StatusConflict, http.StatusLocked, http.StatusServiceUnavailable, http.StatusTooManyRequests:
		return true
	}
	return mentions(err, "InvalidOperationForSystemState", "UnableToModifyDuringSystemPOST", "SYS518", "RAC0679", "LC068",
		"ServiceTemporarilyUnavailable", "ResourceInUse", "ResourceNotReady")
}

// isServerError reports whether the BMC, or the web server in front of it, has failed.
func isServerError(err error) bool {
	status := httpStatus(err)
	return status == http.StatusRequestTimeout || (status >= 500 && status != http.StatusNotImplemented)
}

// isAbsent reports whether the BMC has no such resource or service.
func isAbsent(err error) bool {
	switch httpStatus(err) {
	case http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusGone, http.StatusNotImplemented:
		return true
	}
	return false
}

// isUnanswered reports whether a request got no answer, or was not sent. Other errors concern one resource only.
func isUnanswered(err error) bool {
	_, failed := errors.AsType[*url.Error](err)
	return failed || KindOf(err) != "" || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}
