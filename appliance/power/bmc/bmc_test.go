package bmc

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
)

func TestEveryActionWorksDespiteQuirks(t *testing.T) {
	t.Parallel()
	for protocol, quirks := range map[string][]string{
		Redfish: {
			"", "slow", "one-session", "sessions-expire", "basic-only", "flaky", "old-tls", "negative-serial", "trailing-slash",
			"links-away", "several-systems", "button-only", "plain-light", "chassis-light",
			"needs-mode", "no-mode", "read-only-mode", "refused-but-set", "uefi-target", "in-post",
			"needs-etag", "etag-race", "needs-etag broken-etag", "boot-at-sd needs-etag needs-mode", "boot-at-settings needs-etag",
			"reset-task", "reset-monitor", "mode-is-a-job", "insists-on-mode", "boot-next", "shows-continuous", "paged several-systems",
			"gpu-board", "dpu", "no-location", "relative-location", "token-refused", "root-needs-login", "login-fails",
			"power-unknown", "power-reset", "power-null", "dell-with-ami",
		},
		IPMI: {
			"", "slow", "one-session", "suite-3-only", "suite-17-only", "operator", "needs-admin one-session",
			"doubles-packets", "damaged-packets", "valid-bit-expires", "no-parameter-3", "plain-light",
			"keys-by-first-role", "keys-by-first-role needs-admin", "no-fru", "fru-fails",
		},
	} {
		for _, quirk := range quirks {
			t.Run(protocol+" "+quirk, func(t *testing.T) {
				t.Parallel()
				r, ctx := newRig(t, protocol, quirk), t.Context()
				d := r.open(t)
				if s := expectPower(t, d, false); s.Protocol != protocol || s.UUID != testUUID {
					t.Errorf("status %+v", s)
				}
				must(t, d.NetbootOnce(ctx, ModeUEFI))
				for _, action := range []Action{On, On, SoftOff, SoftOff, On, Off, Off} {
					must(t, d.Power(ctx, action))
					expectPower(t, d, action == On)
				}
				r.expect(t, "netboot button disk off")
				for _, on := range []bool{true, false} {
					must(t, d.Identify(ctx, on))
					if r.State().Light != on {
						t.Errorf("the light is not %v", on)
					}
				}
				must(t, d.Close())
				if n := r.State().Sessions; n != 0 {
					t.Errorf("%d sessions are left", n)
				}
			})
		}
	}
}

func TestFailuresAreNamed(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		protocol, faults string
		kind             Kind
		words            string
		logins           int
	}{
		{"", "wrong-password", KindPassword, `"Invalid username or password" (HTTP 401)`, 1},
		{"", "wrong-password basic-only", KindPassword, "rejected the username or password", 1},
		{IPMI, "wrong-password", KindPassword, "rejected the username or password", 1},
		{"", "silent", KindUnreachable, "not responding over Redfish or IPMI", 0},
		{Redfish, "no-redfish", KindUnreachable, "has a web server", 0},
		{Redfish, "ignores-override", KindOverride, `reports "Disabled None UEFI"`, 1},
		{Redfish, "ignores-override boot-at-sd", KindOverride, "ignored", 1},
		{Redfish, "ignores-override refused-but-set", KindOverride, "is read-only", 1},
		{IPMI, "ignores-override", KindOverride, "boot flags 2000000000", 1},
		{IPMI, "operator needs-admin", KindOverride, "D4h", 4},
		{Redfish, "sessions-full", KindBusy, "maximum number of user sessions", 1},
		{IPMI, "has-kg", KindRefused, "also requires an IPMI encryption key (Kg)", 1},
		{IPMI, "has-kg wrong-password", KindPassword, "rejected the username or password", 1},
		{IPMI, "node-busy", KindBusy, "C0h", 1},
		{IPMI, "sessions-full", KindBusy, "session limit", 0},
		{Redfish, "redirects-away", KindRefused, "another address", 0},
		{Redfish, "no-systems", KindRefused, "lists no system", 1},
		{Redfish, "no-power", KindRefused, "give too little", 1},
		{Redfish, "busy-login", KindBusy, "refused to open a session", 0},
		{"", "root-needs-login wrong-password", KindPassword, "rejected the username or password", 1},
		{Redfish, "huge-answer", KindRefused, "1 MiB", 1},
	} {
		t.Run(c.protocol+" "+c.faults, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, c.protocol, c.faults)
			if c.faults == "silent" {
				r.patience.contact = 50 * time.Millisecond
			}
			t.Log(expectError(t, r.netboot(t), c.kind, c.words))
			r.expect(t, "")
			if s := r.State(); s.Logins != c.logins || s.Sessions != 0 {
				t.Errorf("%+v, want %d logins and no session", s, c.logins)
			}
		})
	}
}

func eachProtocol(t *testing.T, faults string, test func(*testing.T, *rig)) {
	for _, protocol := range []string{Redfish, IPMI} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			test(t, newRig(t, protocol, faults))
		})
	}
}

func TestAFirmwareJobKeepsThePowerOn(t *testing.T) {
	t.Parallel()
	eachProtocol(t, "firmware-job", func(t *testing.T, r *rig) {
		d := r.open(t)
		must(t, d.Power(t.Context(), On))
		for _, action := range []Action{SoftOff, Off} {
			err := d.Check(t.Context(), action)
			if err == nil {
				err = d.Power(t.Context(), action)
			}
			if e := expectError(t, err, KindBusy, "firmware"); MayPass(e) || e.Advisory {
				t.Errorf("%+v may be waited for or overruled", e)
			}
		}
		r.expect(t, "disk")
	})
}

func TestTheBootModeIsNamed(t *testing.T) {
	t.Parallel()
	eachProtocol(t, "", func(t *testing.T, r *rig) {
		d := r.open(t)
		must(t, d.NetbootOnce(t.Context(), ModeBIOS))
		must(t, d.Power(t.Context(), On))
		must(t, r.netboot(t))
		r.expect(t, "disk off netboot")
	})
}

// Only the missing DHCP request shows these, so the caller has to wait for it.
func TestAnOverrideCanBeLostUnseen(t *testing.T) {
	t.Parallel()
	for _, faults := range []string{"loses-override", "valid-bit-expires no-parameter-3"} {
		r := newRig(t, IPMI, faults)
		must(t, r.netboot(t))
		r.expect(t, "disk")
	}
}

func TestCallersTakeTurnsInOneSession(t *testing.T) {
	t.Parallel()
	eachProtocol(t, "one-request slow", func(t *testing.T, r *rig) {
		d := r.open(t)
		var callers sync.WaitGroup
		for range 8 {
			callers.Go(func() {
				if _, err := d.Status(t.Context()); err != nil {
					t.Error(err)
				}
			})
		}
		callers.Wait()
		if n := r.State().Logins; n != 1 {
			t.Errorf("%d logins", n)
		}
	})
}

func TestASessionOutlivesItsContextAndIsLoggedOut(t *testing.T) {
	t.Parallel()
	eachProtocol(t, "", func(t *testing.T, r *rig) {
		ctx, cancel := context.WithCancel(t.Context())
		d, err := Open(ctx, r.target)
		cancel()
		must(t, err)
		expectPower(t, d, false)
		if err := d.Power(ctx, On); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v", err)
		}
		must(t, d.Close())
		r.expect(t, "")
		if n := r.State().Sessions; n != 0 {
			t.Errorf("%d sessions are left", n)
		}
	})
}

func TestAPasswordThatChangesIsTriedOnce(t *testing.T) {
	t.Parallel()
	eachProtocol(t, "", func(t *testing.T, r *rig) {
		d := r.open(t)
		for range 3 {
			expectPower(t, d, false)
		}
		must(t, r.SetFaults("wrong-password", "sessions-expire"))
		if d, ok := d.(*ipmiDriver); ok {
			d.lastUsed = d.lastUsed.Add(-time.Minute)
		}
		for range 3 {
			_ = expectError(t, d.Power(t.Context(), On), KindPassword, "rejected")
		}
		if n := r.State().Logins; n != 2 {
			t.Errorf("%d logins", n)
		}
	})
}

func TestALostIPMISessionIsReplaced(t *testing.T) {
	t.Parallel()
	r := newRig(t, IPMI, "sessions-expire")
	r.patience.contact = time.Second
	d := r.open(t)
	for range 3 {
		expectPower(t, d, false)
	}
	if r.State().Logins < 2 {
		t.Error("the session did not expire")
	}
}

func TestIPMIIsTheFallbackUnlessThereIsAPin(t *testing.T) {
	t.Parallel()
	r := newRig(t, "", "")
	first := expectPower(t, r.open(t), false)
	must(t, r.SetFaults("no-redfish"))
	if second := expectPower(t, r.open(t), false); first.Protocol != Redfish || second.Protocol != IPMI {
		t.Errorf("used %s, then %s", first.Protocol, second.Protocol)
	}
	r.target.Pin = first.Pin
	expectError(t, r.netboot(t), KindUnreachable, "Redfish")
}

func TestThePinIsCheckedBeforeThePasswordIsSent(t *testing.T) {
	t.Parallel()
	r := newRig(t, "", "")
	d := r.open(t)
	r.target.Pin = expectPower(t, d, false).Pin
	must(t, r.SetFaults("new-certificate"))

	changed := expectError(t, r.netboot(t), KindCertificate, "certificate changed")
	_, err := OpenConsole(t.Context(), r.target, anyMachine)
	_ = expectError(t, err, KindCertificate, "certificate changed")
	d.(*redfishDriver).transport.http.CloseIdleConnections()
	_ = expectError(t, d.Power(t.Context(), On), KindCertificate, "certificate changed")
	if n := r.State().Logins; n != 1 {
		t.Errorf("%d logins", n)
	}

	r.target.Pin = changed.Pin
	if pin := expectPower(t, r.open(t), false).Pin; pin != changed.Pin {
		t.Errorf("the pin is %q, but the error named %q", pin, changed.Pin)
	}
}

// Go never uses a proxy for loopback addresses, so setting HTTPS_PROXY would prove nothing.
func TestNoProxyIsUsed(t *testing.T) {
	t.Parallel()
	d := newRig(t, Redfish, "").open(t).(*redfishDriver)
	if d.client.Transport != d.transport || d.transport.http.Proxy != nil {
		t.Error("requests may go through a proxy")
	}
}

func TestOneOfSeveralSystemsIsNeverGuessed(t *testing.T) {
	t.Parallel()
	r := newRig(t, "", "several-systems")
	r.target.UUID = ""
	expectError(t, r.netboot(t), KindRefused, "manages 2 systems")
	if n := r.State().Sessions; n != 0 {
		t.Errorf("%d sessions are left", n)
	}
	r.target.Serial = "sn-7"
	must(t, r.netboot(t))
	r.expect(t, "netboot")
}

func TestAnOverrideDuringPOSTCanBeTriedLater(t *testing.T) {
	t.Parallel()
	d := newRig(t, Redfish, "in-post").open(t)
	must(t, d.Power(t.Context(), On))
	_ = expectError(t, d.NetbootOnce(t.Context(), ModeUEFI), KindBusy, "during POST")
}

func TestALongPasswordIsNotCutForIPMI(t *testing.T) {
	t.Parallel()
	r := newRig(t, IPMI, "", func(c *bmcsim.Config) { c.Password += "!" })
	r.target.Password += "!"
	_ = expectError(t, r.netboot(t), KindPassword, "exceed the IPMI limits")
	r.target.Protocol = Redfish
	must(t, r.netboot(t))
}
