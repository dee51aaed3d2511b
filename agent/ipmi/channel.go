package ipmi

import (
	"context"
	"errors"
	"net/netip"
)

// Vendors give their LAN ports any of these numbers (section 6.3).
const (
	firstChannel = 1
	lastChannel  = 11
)

const (
	mediumLAN = 4

	parameterAddress = 3
	parameterMAC     = 5
)

// A channel has two copies of its settings. These bits choose one.
const (
	stored byte = 0x40 // applies after the BMC's next start
	active byte = 0x80
)

// The access modes of a channel, in the low bits of its settings.
const (
	modeMask    = 0x07
	modeOff     = 0
	modePreBoot = 1 // only until the machine's system starts
	modeAlways  = 2
)

func lanParameter(ctx context.Context, b BMC, channel, parameter byte, length int) ([]byte, error) {
	answer, err := read(ctx, b, 1+length, getLANParameter, channel, parameter, 0, 0)
	if err != nil {
		return nil, err
	}
	return answer[1 : 1+length], nil // a revision comes first
}

func addressOf(ctx context.Context, b BMC, channel byte) (netip.Addr, error) {
	addr, err := lanParameter(ctx, b, channel, parameterAddress, 4)
	if err != nil {
		return netip.Addr{}, err
	}
	return netip.AddrFrom4([4]byte(addr)), nil
}

// lanChannel is a network port of the BMC.
type lanChannel struct {
	number  byte
	address string
}

// lanChannels lists the BMC's LAN channels. It checks each channel's type first, because some BMCs return their address
// for any channel. An error means that a channel did not respond and may be missing from the list.
func lanChannels(ctx context.Context, b BMC) (found []lanChannel, unanswered error) {
	for channel := byte(firstChannel); channel <= lastChannel; channel++ {
		addr, err := addressIfLAN(ctx, b, channel)
		if err == nil {
			found = append(found, lanChannel{channel, addr.String()})
		} else if isPassing(err) {
			unanswered = err
		}
	}
	return found, unanswered
}

func addressIfLAN(ctx context.Context, b BMC, channel byte) (netip.Addr, error) {
	info, err := read(ctx, b, 2, getChannelInfo, channel)
	if err != nil && !errors.Is(err, codeUnknownCommand) {
		return netip.Addr{}, err
	}
	if err == nil && info[1]&0x7f != mediumLAN {
		return netip.Addr{}, codeInvalidField
	}
	return addressOf(ctx, b, channel)
}

// channelAccess is what a channel allows to anybody.
type channelAccess struct {
	settings byte // the access mode, and switches for authentication and alerts
	limit    byte // the highest privilege
}

func (a channelAccess) isOff() bool {
	mode := a.settings & modeMask
	return mode == modeOff || mode == modePreBoot
}

func accessOfChannel(ctx context.Context, b BMC, channel, which byte) (channelAccess, error) {
	answer, err := read(ctx, b, 2, getChannelAccess, channel, which)
	if err != nil {
		return channelAccess{}, err
	}
	return channelAccess{settings: answer[0] & 0x3f, limit: answer[1] & 0x0f}, nil
}

// switchOn makes a channel take IPMI sessions, now and after a restart. Its other settings stay.
func switchOn(ctx context.Context, b BMC, channel byte) error {
	for _, which := range []byte{stored, active} {
		access, err := accessOfChannel(ctx, b, channel, which)
		if err != nil {
			return err
		}
		if !access.isOff() {
			continue
		}
		settings := access.settings&^modeMask | modeAlways
		if _, err := b.Ask(ctx, setChannelAccess, channel, which|settings, 0); err != nil {
			return err
		}
	}
	return nil
}
