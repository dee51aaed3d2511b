package discover

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

// passwordDelay is how long a BMC gets to activate a new password. Polling would risk locking the account.
const passwordDelay = 15 * time.Second

// setup logs in to a discovery's hosts, and changes their settings if the admin has asked for that.
type setup struct {
	*Service
	login types.BMCLogin
	at    site
	begun map[string]time.Time // the audited password changes, by changeID
}

func changesBMCs(login types.BMCLogin) bool { return login.NewPassword != "" || login.EnableIPMI }

func (s *Service) checkChanges(login types.BMCLogin, visits []*visit) error {
	if !changesBMCs(login) {
		return nil
	}
	if login.EnableIPMI && len(login.NewPassword) > 20 {
		return invalid("new_password", "the new password exceeds the IPMI limit of 20 bytes; choose a shorter one")
	}
	for _, v := range visits {
		if v.Machine != "" {
			return invalid("hosts", "%s must be excluded: it is assigned to machine %s, and discovery changes only new BMCs", v.Address, v.Machine)
		}
	}
	return nil
}

func begunChanges(st *fleet.State) map[string]time.Time {
	begun := map[string]time.Time{}
	for _, r := range st.AuditTrail() {
		var args struct{ Change string }
		if r.Kind == fleet.PasswordChangeBegun && json.Unmarshal(r.Args, &args) == nil {
			begun[args.Change] = r.At
		}
	}
	return begun
}

// changeID stands for one change of one BMC's password. It is keyed, so the audit log does not help to guess passwords.
// The certificate alone is not enough, because some vendors ship the same one in every BMC.
func (s setup) changeID(v *visit) string {
	ids := v.claims.Serial + v.claims.MAC + v.claims.UUID
	if ids == "" && v.listed != nil {
		ids = v.listed.Serial + v.listed.BMCMAC
	}
	key := s.Power.Secret.Derive("bmc password change")
	digest := hmac.New(sha256.New, key[:])
	_, _ = fmt.Fprintf(digest, "%q", []string{v.Pin, cmp.Or(ids, v.Address), v.user, v.password, s.login.NewPassword})
	return hex.EncodeToString(digest.Sum(nil)[:16])
}

func (s setup) delay() time.Duration { return cmp.Or(s.passwordDelay, passwordDelay) }

// visit leaves the password that works in v.
func (s setup) visit(ctx context.Context, v *visit, dial bmc.Dialer) error {
	v.dial = dial
	if s.login.NewPassword != "" && v.place.Protocol != bmc.Redfish {
		return refusal("the BMC responds only over IPMI, and a password change requires Redfish; discover it without a new password")
	}
	err := s.firstLogin(ctx, v)
	mustChange := bmc.NeedsNewPassword(err)
	if (err != nil && !mustChange) || !changesBMCs(s.login) || s.login.DryRun || s.isInUse(v) {
		return err
	}
	if s.login.NewPassword != "" && v.password != s.login.NewPassword {
		err = s.changePassword(ctx, v)
	}
	if err == nil && s.login.EnableIPMI && v.place.Protocol == bmc.Redfish {
		v.ipmiEnabled, v.ipmiErr = s.enableIPMI(ctx, v)
	}
	return err
}

func (s setup) target(v *visit) bmc.Target {
	t := v.place.Target()
	t.User, t.Password = v.user, v.password
	t.OtherPassword = cmp.Or(v.oldPassword, s.login.NewPassword)
	t.Pin = v.Pin
	t.Dial = v.dial
	return t
}

// firstLogin falls back to the new password only if an earlier discovery has begun this very change.
func (s setup) firstLogin(ctx context.Context, v *visit) (err error) {
	v.survey, err = bmc.TakeSurvey(ctx, s.target(v))
	began, wasBegun := s.begun[s.changeID(v)]
	if bmc.KindOf(err) != bmc.KindPassword || bmc.NeedsNewPassword(err) || !wasBegun {
		return err
	}
	err = s.useNewPassword(ctx, v, min(s.delay(), began.Add(s.delay()).Sub(s.now())))
	if bmc.KindOf(err) == bmc.KindPassword {
		return refusal("the BMC rejected both the old and the new password; check whether the account is locked or was changed")
	}
	return err
}

func (s setup) now() time.Time {
	if s.Power.Now == nil {
		return time.Now()
	}
	return s.Power.Now()
}

func (s setup) useNewPassword(ctx context.Context, v *visit, after time.Duration) (err error) {
	if err := plain.Sleep(ctx, after); err != nil {
		return err
	}
	v.oldPassword, v.password = v.password, s.login.NewPassword
	v.survey, err = bmc.TakeSurvey(ctx, s.target(v))
	v.passwordChanged = err == nil
	return err
}

// isInUse recognizes a BMC that a machine reaches by another address. A new password would lock that machine out.
func (s setup) isInUse(v *visit) bool {
	s.Power.Cluster.View(func(st *fleet.State) {
		onRecord := recordsOf(st, s.at)
		for _, r := range v.rows() {
			r.match(st, onRecord)
			v.inUse = v.inUse || r.Action == shared.BMCUnchanged
		}
	})
	return v.inUse
}

func (s setup) changePassword(ctx context.Context, v *visit) error {
	err := bmc.ChangePassword(ctx, s.target(v), s.login.NewPassword, func() error {
		return s.Power.AuditSetup(ctx, fleet.BeginBMCSetup{BMC: v.auditName(), PasswordChange: s.changeID(v)})
	})
	if bmc.MayPass(err) {
		return refusal("the password change may be incomplete: %v; run the same discovery again", err)
	}
	if err != nil {
		return refusal("%v; the old password is unchanged", err)
	}
	if err := s.useNewPassword(ctx, v, s.delay()); err != nil {
		return refusal("the BMC accepted the new password, but the next login failed: %v; run the same discovery again", err)
	}
	return nil
}

func (s setup) enableIPMI(ctx context.Context, v *visit) (changed bool, err error) {
	t := s.target(v)
	t.System = v.survey.Systems[0].Path
	driver, err := bmc.Open(ctx, t)
	if err != nil {
		return false, err
	}
	defer func() { _ = driver.Close() }()
	return bmc.EnableIPMI(ctx, driver, func() error {
		return s.Power.AuditSetup(ctx, fleet.BeginBMCSetup{BMC: v.auditName(), EnableIPMI: true})
	})
}

// auditName names a BMC by what it has reported, and by the certificate that the list of hosts shows.
func (v *visit) auditName() string {
	serial := ""
	if len(v.survey.Systems) > 0 {
		serial = v.survey.Systems[0].Identity().Serial()
	}
	return strings.TrimSpace(fmt.Sprintf("%s with certificate %.16s", cmp.Or(serial, v.claims.Serial, v.leasedTo, v.claims.UUID), v.Pin))
}

// noteSetup comes last, so that a row which is left out still says what was changed on its BMC.
func (r *row) noteSetup(v *visit) {
	r.PasswordChanged = v.passwordChanged
	r.NeedsNewPassword = bmc.NeedsNewPassword(v.err)
	r.IPMIEnabled = v.ipmiEnabled
	r.IPMIFailed = v.ipmiErr != nil
	switch {
	case v.inUse:
		r.note("the BMC's settings were not changed")
	case v.passwordChanged && r.Action == shared.BMCUnchanged:
		r.note("password changed; store it with lpmos machine bmc %s --password-file FILE", r.Machine)
	case v.passwordChanged:
		r.note("password changed")
	}
	if v.ipmiEnabled {
		r.note("IPMI enabled")
	}
	if v.ipmiErr != nil {
		r.note("IPMI was not enabled: %s", explain(v.ipmiErr))
	}
}

func refusal(format string, args ...any) error {
	return &bmc.Error{Kind: bmc.KindRefused, Text: fmt.Sprintf(format, args...)}
}
