package ipmi

import (
	"context"
	"errors"
)

// ErrNotAQuestion is the answer to a command that ReadOnly holds back.
var ErrNotAQuestion = errors.New("command blocked: only read-only commands are allowed")

// ReadOnly returns a BMC that can only be asked for its firmware and its addresses. So nothing is changed, and
// nothing is learned of its users or of its SNMP community.
func ReadOnly(b BMC) BMC { return readOnly{b} }

type readOnly struct{ bmc BMC }

func (r readOnly) Ask(ctx context.Context, command Command, data ...byte) ([]byte, error) {
	asksAddress := command == getLANParameter && len(data) > 1 && (data[1] == parameterAddress || data[1] == parameterMAC)
	if command != getDeviceID && command != getChannelInfo && !asksAddress {
		return nil, ErrNotAQuestion
	}
	return r.bmc.Ask(ctx, command, data...)
}
