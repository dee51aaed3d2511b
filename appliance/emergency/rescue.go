package emergency

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// netbootTime is how long a machine that has begun to netboot may take to fetch its boot script.
const netbootTime = 2 * time.Minute

// rescue is a request to boot the rescue system once. It is only in memory: after a restart of the node, the
// machine boots as usual, and the journal says that the outcome is unknown.
type rescue struct {
	boot *fleet.NextBoot // its ID is that of the action
	// idleSince is when the request was made, or else when the machine's power request was last seen running.
	idleSince time.Time
}

// Rescue has the machine boot the rescue system at its next netboot, and changes its power as far as allowed.
// It replaces an earlier request.
func (a *Access) Rescue(ctx context.Context, machineID string, change fleet.PowerChange) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	m, err := a.machine(machineID)
	if err != nil {
		return err
	}
	if err := a.checkRescue(m); err != nil {
		return err
	}
	if m.Protected && change == fleet.ChangeRestart {
		return conflict("machine %s is protected; request the rescue system without --restart, then power cycle it", m.Name)
	}
	by := fleet.OriginOf(ctx)
	ask := fleet.AskPower{MachineID: m.ID, Action: powerActionFor(m, change), Netboot: true}
	needsRequest := false
	if ask.Action != "" {
		needsRequest, err = a.tryPower(by, m, ask)
		if err != nil {
			return err
		}
		if !needsRequest && a.rescues[m.ID] != nil {
			return nil // a double click
		}
	}
	id, err := a.begin(by, m, fleet.OfflineAction{Kind: fleet.OfflineRescue, Action: ask.Action})
	if err != nil {
		return err
	}
	a.endRescue(m.ID, result{outcome: fleet.OfflineCancelled, problem: "superseded by a newer request"})
	now := a.cfg.Now()
	pending := &rescue{idleSince: now, boot: &fleet.NextBoot{ID: id, Profile: string(fleet.ProfileRescue), Token: newToken(),
		By: by.Name, From: by.From, At: now, Expires: now.Add(fleet.NextBootLife)}}
	a.cfg.Node.View(func(s *fleet.State) { pending.boot.Digest = s.Profile(pending.boot.Profile).Digest })
	a.rescues[m.ID] = pending
	a.local.update(m.ID, func(c *fleet.LocalChange) { c.NextBoot = pending.boot })

	if ask.Action != fleet.PowerCycle {
		for _, mac := range m.IDs.MACs {
			a.cfg.RestartAgent(mac, "booting the rescue system")
		}
	}
	if !needsRequest {
		return nil
	}
	return a.startPower(by, ask, func(r result) {
		if r.outcome == fleet.OfflineFailed && a.rescues[m.ID] == pending {
			a.endRescue(m.ID, r)
		}
	})
}

func powerActionFor(m *fleet.Machine, change fleet.PowerChange) string {
	switch {
	case change == fleet.ChangeRestart && m.HasBMC():
		return fleet.PowerCycle
	case change != fleet.ChangeNone && m.BMC != "":
		return fleet.PowerOn
	}
	return ""
}

func newToken() string {
	b := make([]byte, 16)
	_, _ = rand.Read(b) // never fails
	return hex.EncodeToString(b)
}

// endRescue ends the machine's request, if it has one. a.mu is held.
func (a *Access) endRescue(machineID string, r result) {
	pending := a.rescues[machineID]
	if pending == nil {
		return
	}
	delete(a.rescues, machineID)
	a.local.update(machineID, func(c *fleet.LocalChange) { c.NextBoot = nil })
	a.journal.end(pending.boot.ID, r)
}

// CancelRescue reports whether the machine had a request. A power cycle that has begun is finished.
func (a *Access) CancelRescue(ctx context.Context, machineID string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	had := a.rescues[machineID] != nil
	a.endRescue(machineID, result{outcome: fleet.OfflineCancelled, problem: fleet.OriginOf(ctx).Name + " canceled the request"})
	return had
}

// expireRescues also ends a request when quorum returns, unless its machine is on its way: the other nodes do not
// know of it, so a rescue boot an hour later would surprise their users.
func (a *Access) expireRescues(disconnected bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := a.cfg.Now()
	for id, pending := range a.rescues {
		if a.runs[id] != nil {
			pending.idleSince = now
		}
		switch {
		case pending.boot.Lapsed(now):
			a.endRescue(id, result{outcome: fleet.OfflineCancelled, problem: "timed out waiting for the machine to netboot"})
		case !disconnected && now.Sub(pending.idleSince) > netbootTime:
			a.endRescue(id, result{outcome: fleet.OfflineCancelled, problem: "quorum was restored before the machine netbooted"})
		}
	}
}

// PendingRescue returns the machine's request, or nil. It does not wait for the disk.
func (a *Access) PendingRescue(machineID string) *fleet.NextBoot { return a.local.nextBoot(machineID) }

// TakeRescue consumes a request, and returns the token of the boot. uuids are as in fleet.TakeBoot.
func (a *Access) TakeRescue(machineID, requestID, mac string, uuids []string) (token string, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	var m *fleet.Machine
	a.cfg.Node.View(func(s *fleet.State) { m = s.Machine(machineID) })
	pending := a.rescues[machineID]
	switch {
	case m == nil || pending == nil || pending.boot.ID != requestID:
		return "", errors.New("the boot request is no longer active")
	case m.IsOtherFirmware(uuids):
		return "", errors.New("the firmware reported the UUID of another machine")
	}
	if err := a.checkRescue(m); err != nil {
		a.endRescue(machineID, result{outcome: fleet.OfflineFailed, problem: err.Error()})
		return "", err
	}
	n := pending.boot
	a.local.update(machineID, func(c *fleet.LocalChange) {
		c.LastBoot = &fleet.ProfileBoot{ID: n.ID, Profile: n.Profile, Token: n.Token, MAC: mac, By: n.By, At: a.cfg.Now(),
			Digest: n.Digest}
	})
	a.endRescue(machineID, result{outcome: fleet.OfflineDone, state: fleet.PowerOn})
	return n.Token, nil
}

// HasBoot reports whether the token is that of a rescue system which this node has served without quorum.
func (a *Access) HasBoot(token string) bool { return a.local.bootByToken(token) != "" }

// NoteRescueUp takes the first report of the rescue system with that token.
func (a *Access) NoteRescueUp(token, ip string, hostKeys []string) {
	a.local.update(a.local.bootByToken(token), func(c *fleet.LocalChange) {
		if c.LastBoot == nil || c.LastBoot.CameUp != nil {
			return
		}
		boot := *c.LastBoot
		boot.CameUp = &fleet.CameUp{At: a.cfg.Now(), IP: ip}
		boot.HostKeys = hostKeys
		c.LastBoot = &boot
	})
}
