package bmcsim

import (
	"net/http"
	"slices"
	"time"
)

const (
	accountServicePath = rootPath + "/AccountService"
	accountsPath       = accountServicePath + "/Accounts"
	accountPath        = accountsPath + "/2"
	protocolsPath      = managerPath + "/NetworkProtocol"
	dellAttributesPath = rootPath + "/Managers/iDRAC.Embedded.1/Oem/Dell/DellAttributes/iDRAC.Embedded.1"

	// A vendor's BMC locks the account after this many failed logins in a row.
	lockoutThreshold = 3
	lockoutDuration  = 5 * time.Minute

	minPassword, maxPassword = 13, 19
)

// account is the BMC's only user. BMC.mu guards it.
type account struct {
	password    string
	mustChange  bool
	lacksIPMI   bool // IPMI is not among its AccountTypes
	changes     int
	worksFrom   time.Time // logins fail until then
	failures    int
	failedInRow int
	lockedUntil time.Time
}

// Password returns the account's current password.
func (b *BMC) Password() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.account.password
}

// The callers of the methods below hold b.mu.

func (b *BMC) checkPassword(user, password string) bool {
	b.logins.Add(1)
	a, now := &b.account, time.Now()
	isUsable := !now.Before(a.lockedUntil) && !now.Before(a.worksFrom)
	if isUsable && user == b.config.User && password == b.password() {
		a.failedInRow = 0
		return true
	}
	a.failures++
	a.failedInRow++
	if b.config.Vendor != "" && a.failedInRow == lockoutThreshold {
		a.failedInRow = 0
		a.lockedUntil = now.Add(lockoutDuration)
	}
	return false
}

func (b *BMC) accountResource() object {
	types := []string{"Redfish", "IPMI"}
	resource := object{"UserName": b.config.User, "RoleId": "Administrator", "AccountTypes": types, "AccountTypes@Redfish.AllowableValues": types}
	if b.account.lacksIPMI {
		resource["AccountTypes"] = types[:1]
	}
	return resource
}

// routeUntilChanged refuses everything but the password change that the BMC demands.
func (b *BMC) routeUntilChanged(r *http.Request, path string, body request) answer {
	isPatch := r.Method == http.MethodPatch
	if b.config.Vendor == Dell {
		attributes, _ := body.all["Attributes"].(object)
		password, found := attributes["Users.2.Password"].(string)
		if isPatch && path == dellAttributesPath && found {
			return b.setPassword(password)
		}
		return refuse(http.StatusUnauthorized, "SWC1908", "Replace the default password first.")
	}
	if isPatch && path == accountPath && len(body.all) == 1 {
		return b.patchAccount(r.Header.Get("If-Match"), body)
	}
	demand := object{"@Message.ExtendedInfo": []object{{
		"MessageId": "Base.1.8.PasswordChangeRequired", "Message": "Replace the initial password first.", "MessageArgs": []string{accountPath},
	}}}
	if b.config.Vendor == "" { // like OpenBMC
		return answer{http.StatusForbidden, demand}
	}
	return answer{http.StatusForbidden, object{"error": demand}}
}

func (b *BMC) patchAccount(ifMatch string, body request) answer {
	switch {
	case ifMatch == "" && b.config.Vendor == Lenovo:
		return refuse(http.StatusPreconditionRequired, "PreconditionRequired", "The request needs an If-Match header.")
	case body.AccountTypes != nil && body.Password != b.account.password:
		return refuse(http.StatusBadRequest, "PropertyMissing", "AccountTypes must be sent with the current password.")
	case body.AccountTypes != nil:
		b.account.lacksIPMI = !slices.Contains(body.AccountTypes, "IPMI")
		b.configureIPMIUser()
		return done()
	case len(body.all) != 1:
		return refuse(http.StatusBadRequest, "PropertyNotWritable", "Only the password can be changed.")
	}
	return b.setPassword(body.Password)
}

func (b *BMC) setPassword(password string) answer {
	a := &b.account
	switch {
	case len(password) < minPassword || len(password) > maxPassword: // real BMCs quote the value too
		return refuse(http.StatusBadRequest, "PropertyValueFormatError", "The password "+password+" must have 13 to 19 characters.")
	case b.config.Vendor == Lenovo && a.changes > 0:
		return refuse(http.StatusBadRequest, "OperationFailed", "The password was changed too recently.")
	}
	a.password = password
	a.mustChange = false
	a.changes++
	a.worksFrom = time.Now().Add(b.config.PasswordDelay)
	clear(b.sessions)
	b.configureIPMIUser()
	return done()
}
