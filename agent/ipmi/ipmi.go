// Package ipmi talks to the BMC of the machine that it runs on, through the kernel's IPMI device. This needs
// no login. Section numbers refer to the IPMI 2.0 specification.
package ipmi

import (
	"context"
	"errors"
	"fmt"
)

// BMC answers commands.
type BMC interface {
	// Ask sends one command and returns the data after the completion code. If that code is not zero, it is
	// the error.
	Ask(ctx context.Context, command Command, data ...byte) ([]byte, error)
}

// Command is a network function in the high byte, and a command in the low one.
type Command uint16

const (
	getDeviceID          Command = 0x0601 // section 20.1
	setChannelAccess     Command = 0x0640 // 22.22
	getChannelAccess     Command = 0x0641 // 22.23
	getChannelInfo       Command = 0x0642 // 22.24
	setUserAccess        Command = 0x0643 // 22.26
	getUserAccess        Command = 0x0644 // 22.27
	setUserName          Command = 0x0645 // 22.28
	getUserName          Command = 0x0646 // 22.29
	setUserPassword      Command = 0x0647 // 22.30
	setUserPayloadAccess Command = 0x064c // 24.6
	getLANParameter      Command = 0x0c02 // 23.2
)

// Code is the completion code with which a BMC refuses a command (section 5.2).
type Code byte

const (
	codeBusy           Code = 0xc0
	codeUnknownCommand Code = 0xc1
	codeTimeout        Code = 0xc3
	codeWrongLength    Code = 0xc7
	codeInvalidField   Code = 0xcc
	codeNoResponse     Code = 0xce
	codeUpdating       Code = 0xd1
	codeStarting       Code = 0xd2
	codeNotPermitted   Code = 0xd4
)

func (c Code) Error() string {
	switch c {
	case codeBusy, codeUpdating, codeStarting:
		return fmt.Sprintf("BMC busy (code %02Xh)", byte(c))
	case codeUnknownCommand:
		return "unsupported command (code C1h)"
	case codeNotPermitted:
		return "command not allowed from the host OS (code D4h)"
	}
	return fmt.Sprintf("command rejected (code %02Xh)", byte(c))
}

var (
	errSilent = errors.New("no response")
	errShort  = errors.New("truncated response")
)

// isPassing reports whether the same command may succeed a moment later.
func isPassing(err error) bool {
	var code Code
	if !errors.As(err, &code) {
		return err != nil && !errors.Is(err, errShort)
	}
	switch code {
	case codeBusy, codeTimeout, codeNoResponse, codeUpdating, codeStarting:
		return true
	}
	return false
}

// read asks for an answer of at least n bytes.
func read(ctx context.Context, b BMC, n int, command Command, data ...byte) ([]byte, error) {
	answer, err := b.Ask(ctx, command, data...)
	if err != nil {
		return nil, err
	}
	if len(answer) < n {
		return nil, errShort
	}
	return answer, nil
}
