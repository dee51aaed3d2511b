package bmc

import (
	"errors"
	"strings"
	"time"
	"unicode"
)

// Kind sorts errors by what can be done about them.
type Kind string

// MayPass tells which are worth another try. A refused password must not be tried again, because BMCs lock accounts.
const (
	KindPassword    Kind = "password"
	KindUnreachable Kind = "unreachable"
	KindCertificate Kind = "certificate"
	KindOverride    Kind = "override"
	KindBusy        Kind = "busy"
	KindRefused     Kind = "refused"
	KindIdentity    Kind = "identity"
	KindMedium      Kind = "medium"
	// KindNoShutdown answers SoftOff if the BMC says that it has none. Nothing else lets the power be cut early.
	KindNoShutdown Kind = "no_shutdown"
)

// Error is a failure that can be shown to any user: it holds neither the address nor the password.
type Error struct {
	Kind Kind
	Text string // what happened, with the BMC's own words; lower case, without a full stop
	Hint string // what to do, in whole sentences
	Pin  string // for KindCertificate: the pin of the certificate that was seen

	Glitch     bool          // for KindRefused: the BMC has failed, and has nothing against the request
	RetryAfter time.Duration // how long the BMC has asked to be left alone
	Toggled    bool          // a button press or a volume change may have worked all the same, so it must not be repeated
	Firmware   bool          // for KindBusy: a firmware job is in the way, which takes too long to wait for
	BIOSJob    bool          // for KindBusy: the same for a running BIOS or RAID job
	Advisory   bool          // from Check: a person may have the power cut regardless
	Lasting    bool          // nothing but a change of the BMC's settings will help
	Rejected   bool          // from SendVolumeChange: the BMC has certainly not carried out the request, and will not

	needsNewPassword bool
}

func (e *Error) Error() string { return e.Text }

// MayPass reports whether the same request may soon succeed.
func MayPass(err error) bool {
	e, ok := errors.AsType[*Error](err)
	if !ok || e.Firmware || e.BIOSJob || e.Toggled {
		return false
	}
	return e.Kind == KindUnreachable || e.Kind == KindBusy || e.Glitch
}

// IsBIOSJob reports whether a running BIOS or RAID job has blocked a power-off.
func IsBIOSJob(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.BIOSJob
}

// IsRejected reports whether a volume change has certainly had no effect.
func IsRejected(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Rejected
}

// KindOf returns the kind of an *Error, and "" for anything else.
func KindOf(err error) Kind {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Kind
	}
	return ""
}

const (
	hintUnreachable = "Check the BMC address and cabling, and that the nodes can reach the BMC network."
	hintPassword    = "Correct the BMC username and password, and check that the account is not locked."
	hintRole        = "Give the account the Operator or Administrator role on the BMC."
	hintOverride    = "Put network boot first in the machine's boot order, or select it from the boot menu on the console."
	hintSessions    = "Close other sessions on the BMC or wait until they expire, then try again."
	hintConsole     = "Enable IPMI over LAN and Serial over LAN in the BMC settings."
	hintBusy        = "Try again in a few minutes."
	hintRefused     = "Check the BMC log. Restarting the BMC often helps."
)

// RetryAfter returns how long the BMC has asked to be left alone, or 0.
func RetryAfter(err error) time.Duration {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.RetryAfter
	}
	return 0
}

func errNoShutdown(evidence string) *Error {
	return &Error{Kind: KindNoShutdown, Text: "the BMC does not support graceful shutdown: " + evidence, Hint: "Shut down the machine from its OS, or force it off with --hard."}
}

func errIgnored(readBack string) error {
	return &Error{Kind: KindOverride, Text: `the BMC ignored the boot override: it accepted the network boot request but reports "` + readBack + `"`, Hint: hintOverride}
}

// maxWords is how many characters of a BMC's text are kept.
const maxWords = 240

// clean makes a BMC's text fit for a page, a terminal and the log: one short line without secrets.
func (t Target) clean(text string) string {
	text = t.hidePasswords(text)
	text = strings.ReplaceAll(text, t.Addr.Unmap().String(), "***")
	text = mediumName.ReplaceAllString(text, "***")
	return strings.TrimSuffix(oneLine(text), ".")
}

func isSpaceOrControl(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }

func oneLine(text string) string {
	words := strings.FieldsFunc(text, isSpaceOrControl)
	line := []rune(strings.Join(words, " "))
	if len(line) > maxWords {
		line = append(line[:maxWords-1], '…')
	}
	return string(line)
}
