package lldp

import (
	"errors"
	"fmt"
	"time"

	"github.com/lpmos/lpmos/agent/ethtool"
	"github.com/lpmos/lpmos/agent/wire"
)

// The firmware of Intel's 700 and 800 series has an LLDP agent of its own, which keeps the frames from
// the host. These private flags of their drivers govern it.
const (
	i40eAgentOff = "disable-fw-lldp"
	iceAgentOn   = "fw-lldp-agent"
)

const firmwareKeeps = "the NIC firmware intercepts LLDP frames"

// firmwareCause explains why a NIC that has seen no LLDP frames cannot receive them. It returns "" if the NIC can.
func (l *Listener) firmwareCause(card wire.NIC, p *port, idle bool) string {
	switch card.Driver {
	case "i40e":
		return l.stopI40EAgent(card.Name, p, idle)
	case "ice":
		// This NIC would persist a change to the flag, and inspecting a machine must not modify it.
		on, err := l.cards.flag(card.Name, iceAgentOn)
		if errors.Is(err, ethtool.ErrNoFlag) {
			return "the NIC is in safe mode and drops LLDP frames because its driver did not load intel/ice/ddp/ice.pkg"
		}
		if on {
			return firmwareKeeps + "; disable the NIC's LLDP agent in the firmware settings"
		}
	}
	return ""
}

// stopI40EAgent tries once. The change is not stored, but it resets the port.
func (l *Listener) stopI40EAgent(card string, p *port, idle bool) string {
	off, err := l.cards.flag(card, i40eAgentOff)
	if off || err != nil {
		return ""
	}
	if !idle || p.restart {
		return firmwareKeeps
	}
	if p.refusal == nil {
		p.refusal = l.cards.setFlag(card, i40eAgentOff, true)
	}
	if p.refusal != nil {
		return fmt.Sprintf("%s, and turning this off failed (%v); disable the NIC's LLDP agent in the firmware settings", firmwareKeeps, p.refusal)
	}
	p.restart, p.since = true, time.Now()
	return ""
}

func (l *Listener) restartFirmwareAgents() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for card, p := range l.ports {
		if p.restart {
			_ = l.cards.setFlag(card, i40eAgentOff, false) // at the latest, a power cycle does it
			p.restart = false
		}
	}
}
