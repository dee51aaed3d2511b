package sim

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"net/url"
	"slices"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

const formType = "application/x-www-form-urlencoded"

// newHostKey returns the public half of a new SSH host key.
func newHostKey() string {
	public, _, _ := ed25519.GenerateKey(rand.Reader) // never fails
	key, _ := ssh.NewPublicKey(public)               // a supported type
	return string(ssh.MarshalAuthorizedKey(key))
}

// behavior returns what the OS of a plan does. An invalid comment fails the user data, so that it is noticed.
func (m *machine) behavior(plan wire.Plan) OSBehavior {
	b, err := m.r.OS.forUserData(plan.FirstBoot.UserData)
	if err != nil {
		m.r.Say("%s: invalid %q comment in the user data: %v", m.name(), behaviorComment, err)
		return OSBehavior{Fail: true}
	}
	return b
}

// cannotReport tells from a plan whether its OS lacks a first-boot tool, or the data that the tool would need.
func cannotReport(plan wire.Plan) bool {
	if plan.Layout.NoSeed && plan.FirstBoot.System == "" {
		return true
	}
	return slices.ContainsFunc(plan.Findings, func(f wire.Finding) bool {
		return f.Kind == "no_cloud_init" || f.Kind == "windows_image"
	})
}

// firstBoot simulates the user data and reports it. It fails only if the power is cut.
func (m *machine) firstBoot(ctx context.Context, plan wire.Plan, b OSBehavior, homes []string) error {
	if cannotReport(plan) || b.Silent {
		return nil
	}
	form := url.Values{"hostname": {plan.FirstBoot.Hostname}}
	if !plan.FirstBoot.System.Talos() {
		form.Set("pub_key_ed25519", m.hostKey)
	}
	hasCloudInit := plan.FirstBoot.System == ""
	if hasCloudInit {
		m.postToAny(ctx, homes, wire.StartedSuffix, form)
	}
	if err := plain.Sleep(ctx, b.Slow); err != nil {
		return err
	}
	if err := m.hw.useDisks(plan, b); err != nil {
		m.r.Say("%s: %v", m.name(), err)
		b.Fail = true
	}
	if hasCloudInit {
		b.addResult(form)
	}
	for !m.postToAny(ctx, homes, "", form) {
		if err := plain.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
	return nil
}

func (b OSBehavior) addResult(form url.Values) {
	switch {
	case b.Fail:
		form.Set(wire.ResultField, wire.ResultFailed)
		form.Set(wire.FailedField, "scripts_user")
	case b.Warn:
		form.Set(wire.ResultField, wire.ResultWarnings)
	default:
		form.Set(wire.ResultField, wire.ResultOK)
	}
}

// postToAny tries each node, because the node that installed the machine may be gone.
func (m *machine) postToAny(ctx context.Context, homes []string, suffix string, form url.Values) (accepted bool) {
	for _, home := range homes {
		if m.post(ctx, home+suffix, formType, form.Encode()) == nil {
			return true
		}
	}
	return false
}
