package ipmi

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// BMCs take seconds to store a user, and are busy meanwhile.
const (
	accountWait  = 10 * time.Second // for one answer
	accountTries = 5
	accountPause = time.Second
	accountLimit = 3 * time.Minute
)

// CreateAccount carries out the order on this machine's BMC.
func CreateAccount(ctx context.Context, order wire.BMCAccount) wire.BMCAccountResult {
	device, err := Open()
	if err != nil {
		return wire.BMCAccountResult{Code: wire.CodeNoBMC, Message: "cannot open the in-band IPMI interface: " + err.Error()}
	}
	defer device.Close()
	ctx, cancel := context.WithTimeout(ctx, accountLimit)
	defer cancel()
	return createAccount(ctx, patient{bmc: device, wait: accountWait, tries: accountTries, pause: accountPause}, order)
}

// failure is a reason that the node has advice for.
type failure struct{ code, message string }

func (f *failure) Error() string { return f.message }

// failed completes "the BMC did not …".
func failed(what string, err error) error { return fmt.Errorf("the BMC failed to %s: %w", what, err) }

func createAccount(ctx context.Context, b BMC, order wire.BMCAccount) wire.BMCAccountResult {
	job := accountJob{bmc: b, order: order}
	err := job.plan(ctx)
	if err == nil {
		err = job.write(ctx)
	}
	if err == nil {
		return job.result
	}
	result := wire.BMCAccountResult{Code: wire.CodeBMCRefused, Message: err.Error()}
	var known *failure
	if errors.As(err, &known) {
		result.Code = known.code
	}
	return result
}

// accountJob is the creation of one account.
type accountJob struct {
	bmc   BMC
	order wire.BMCAccount

	channel       byte
	otherChannels []byte
	channelIsOff  bool
	slot          byte
	exists        bool

	result wire.BMCAccountResult
}

// plan finds every obstacle that can be seen before the BMC is changed.
func (j *accountJob) plan(ctx context.Context) error {
	if !fitsField(j.order.User) || !fitsField(j.order.Password) {
		return fmt.Errorf("the BMC username and password must each be 1 to %d bytes long", fieldLength)
	}
	if err := j.findChannel(ctx); err != nil {
		return err
	}
	if err := j.checkChannel(ctx); err != nil {
		return err
	}
	var err error
	j.slot, j.exists, err = chooseSlot(ctx, j.bmc, j.channel, j.order.User)
	return err
}

func fitsField(text string) bool { return text != "" && len(text) <= fieldLength }

func (j *accountJob) findChannel(ctx context.Context) error {
	channels, unanswered := lanChannels(ctx, j.bmc)
	for _, c := range channels {
		if c.address != j.order.Address {
			j.otherChannels = append(j.otherChannels, c.number)
		} else if j.channel == 0 {
			j.channel = c.number
		}
	}
	switch {
	case j.channel != 0:
		return nil
	case unanswered != nil:
		return failed("list its LAN channels", unanswered)
	}
	return &failure{wire.CodeOtherAddress, "the BMC address changed after it was confirmed"}
}

func (j *accountJob) checkChannel(ctx context.Context) error {
	access, err := accessOfChannel(ctx, j.bmc, j.channel, active)
	if isPassing(err) {
		return failed("report whether IPMI over LAN is enabled", err)
	}
	if err != nil {
		return nil // it does not tell, so the login will
	}
	j.channelIsOff = access.isOff()
	if j.channelIsOff && !j.order.EnableIPMI {
		return &failure{wire.CodeIPMIOff, "IPMI over LAN is disabled on the BMC; nothing was changed"}
	}
	if access.limit >= privilegeCallback && access.limit < privilegeOperator {
		return fmt.Errorf("BMC LAN channel %d does not allow the Operator privilege level; nothing was changed", j.channel)
	}
	return nil
}

// write begins with the name, by which another try finds the slot again. The user is enabled only once it
// has its password.
func (j *accountJob) write(ctx context.Context) error {
	if !j.exists {
		if err := setName(ctx, j.bmc, j.slot, j.order.User); err != nil {
			return failed(fmt.Sprintf("create a user in slot %d", j.slot), err)
		}
	}
	if err := setPassword(ctx, j.bmc, j.slot, j.order.Password); err != nil {
		return failed("set the password", err)
	}
	j.dropInheritedAccess(ctx)
	if err := enable(ctx, j.bmc, j.slot); err != nil {
		return failed("enable the user", err)
	}
	if err := setPrivilege(ctx, j.bmc, j.channel, j.slot, privilegeOperator); err != nil {
		return failed("grant the user Operator privileges", err)
	}
	j.result.NoConsole = allowConsole(ctx, j.bmc, j.channel, j.slot) != nil
	if err := j.readBack(ctx); err != nil {
		return err
	}
	if j.channelIsOff {
		if err := switchOn(ctx, j.bmc, j.channel); err != nil {
			return failed("enable IPMI over LAN", err)
		}
	}
	j.result.Slot, j.result.EnabledIPMI = int(j.slot), j.channelIsOff
	return nil
}

// dropInheritedAccess takes away what a deleted user of the slot had on other channels. It comes before the
// user's own access, since some BMCs keep one privilege for all channels.
func (j *accountJob) dropInheritedAccess(ctx context.Context) {
	own, err := accessOfUser(ctx, j.bmc, j.channel, j.slot)
	if err == nil && j.exists && own.privilege == privilegeOperator {
		return // an earlier order got past this, and the account may be in use
	}
	for _, channel := range j.otherChannels {
		access, err := accessOfUser(ctx, j.bmc, channel, j.slot)
		if err == nil && access.hasPrivilege() {
			_ = setPrivilege(ctx, j.bmc, channel, j.slot, privilegeNone) // that channel needs the password too
		}
	}
}

// readBack catches a BMC that agrees to everything and keeps nothing.
func (j *accountJob) readBack(ctx context.Context) error {
	name, err := nameOf(ctx, j.bmc, j.slot)
	if err != nil {
		return failed("read back the new user", err)
	}
	access, err := accessOfUser(ctx, j.bmc, j.channel, j.slot)
	if err != nil {
		return failed("read back the new user", err)
	}
	if name != j.order.User || access.status == statusDisabled || access.privilege != privilegeOperator {
		return fmt.Errorf("the BMC reported success, but slot %d does not show the user as enabled with Operator privileges", j.slot)
	}
	return nil
}
