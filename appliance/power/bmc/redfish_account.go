package bmc

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

const (
	maxAccounts = 64
	// dellDefaultPassword is the message with which an iDRAC demands a new password. It names no account.
	dellDefaultPassword = "SWC1908"
	idracPath           = rootPath + "Managers/iDRAC.Embedded.1"
)

var accountLink = lazyregexp.New(`/redfish/v1/(AccountService|Managers/\w[\w.-]*)/Accounts/[\w-]+(\.[\w-]+)*`)

// account is a ManagerAccount.
type account struct {
	UserName     string
	AccountTypes []string
	AllowedTypes []string `json:"AccountTypes@Redfish.AllowableValues"`

	path, etag string
}

func demandsNewPassword(err error) bool {
	return httpStatus(err) != 0 && mentions(err, "PasswordChangeRequired", dellDefaultPassword)
}

// NeedsNewPassword reports whether a BMC has accepted its initial password, but shows nothing until that is changed.
func NeedsNewPassword(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.needsNewPassword
}

// ChangePassword logs in over Redfish and changes the password of the target's account. It calls begin before it
// writes. The new password may take some seconds to work.
func ChangePassword(ctx context.Context, t Target, password string, begin func() error) error {
	t.OtherPassword = password
	s := &redfishSession{target: t, patience: usualPatience()}
	err := s.connect(ctx)
	defer func() { _ = s.logout() }()
	if err == nil {
		err = s.changePassword(ctx, password, begin)
	}
	return s.explain(ctx, "change the password", err)
}

func (s *redfishSession) changePassword(ctx context.Context, password string, begin func() error) error {
	own, err := s.ownAccount(ctx)
	if demandsNewPassword(err) {
		own.path = accountLink.FindString(strings.ReplaceAll(err.Error(), `\/`, "/"))
	}
	isDellRoot := mentions(err, dellDefaultPassword) && s.target.User == "root"
	if own.path == "" && !isDellRoot {
		return err
	}
	if err := begin(); err != nil {
		return err
	}
	if s.usesBasic() {
		s.places = nil // a logout with the old password would be a failed login
	}
	if own.path != "" {
		// Some BMCs reset the role if the request has other properties.
		return s.patchUnread(ctx, own.path, own.etag, map[string]string{"Password": password})
	}
	change := map[string]any{"Attributes": map[string]string{"Users.2.Password": password}}
	err = s.patchUnread(ctx, idracPath+"/Oem/Dell/DellAttributes/iDRAC.Embedded.1", "", change)
	if isAbsent(err) || demandsNewPassword(err) {
		return s.patchUnread(ctx, idracPath+"/Attributes", "", change)
	}
	return err
}

// ownAccount finds the account that is logged in.
func (s *redfishSession) ownAccount(ctx context.Context) (account, error) {
	service, err := s.get(ctx, cmp.Or(s.root.AccountService.Path, rootPath+"AccountService"))
	if err != nil && !isAbsent(err) {
		return account{}, err
	}
	paths, _, err := s.members(ctx, cmp.Or(service.Accounts.Path, rootPath+"AccountService/Accounts"), maxAccounts)
	if err != nil {
		return account{}, err
	}
	var refusal error // other users' accounts may be hidden
	for _, path := range paths {
		r, err := s.get(ctx, path)
		switch {
		case isUnanswered(err):
			return account{}, err
		case err != nil:
			refusal = err
		case r.UserName == s.target.User:
			r.path, r.etag = path, r.ETag
			return r.account, nil
		}
	}
	return account{}, cmp.Or(refusal, error(errAccountUnlisted))
}

var errAccountUnlisted = &Error{Kind: KindRefused, Text: "the BMC does not list the account that is logged in", Hint: "Use a local account of the BMC."}

// patchUnread is patch for a password. Reading may be forbidden before the change, and may be a failed login after it.
func (s *redfishSession) patchUnread(ctx context.Context, path, etag string, change any) (err error) {
	for _, tag := range slices.Compact([]string{cmp.Or(etag, "*"), "*", ""}) {
		header := http.Header{}
		if tag != "" {
			header.Set("If-Match", tag)
		}
		var answer *reply
		answer, err = s.send(ctx, http.MethodPatch, path, header, change)
		if err == nil {
			err = s.awaitPasswordTask(ctx, answer)
		}
		if httpStatus(err) != http.StatusPreconditionFailed {
			break
		}
	}
	return err
}

// awaitPasswordTask follows a task only as long as that takes no login, for which the old password may be invalid.
func (s *redfishSession) awaitPasswordTask(ctx context.Context, answer *reply) error {
	if s.usesBasic() {
		_, failure := taskOf(answer)
		return failure
	}
	s.noLogin = true
	defer func() { s.noLogin = false }()
	err := s.awaitTask(ctx, answer, maxTaskReads)
	if httpStatus(err) == http.StatusUnauthorized { // the change has ended the session
		return nil
	}
	return err
}

// hidePasswords also finds a password that a BMC quotes as JSON. One password may contain the other.
func (t Target) hidePasswords(text string) string {
	var secrets []string
	for _, password := range []string{t.Password, t.OtherPassword} {
		if password != "" {
			quoted, _ := json.Marshal(password) // a string cannot fail
			secrets = append(secrets, password, string(quoted[1:len(quoted)-1]), strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(password))
		}
	}
	slices.SortFunc(secrets, func(a, b string) int { return len(b) - len(a) })
	for _, secret := range secrets {
		text = strings.ReplaceAll(text, secret, "***")
	}
	return text
}
