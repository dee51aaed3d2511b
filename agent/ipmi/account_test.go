package ipmi

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

var order = wire.BMCAccount{Address: fakeAddress, User: "lpmos0a1b2c3d", Password: "Xk7_pB2mZq9dT4vG"}

func (f *fakeBMC) create(t *testing.T, order wire.BMCAccount) wire.BMCAccountResult {
	t.Helper()
	result := createAccount(t.Context(), patient{bmc: f, wait: time.Millisecond, tries: 3}, order)
	for _, private := range []string{order.Address, order.User, order.Password} {
		if private != "" && strings.Contains(result.Message, private) {
			t.Errorf("the message gives away %s: %s", private, result.Message)
		}
	}
	return result
}

// wantAccount checks that the slot has the account, and that no other slot differs from before.
func (f *fakeBMC) wantAccount(t *testing.T, before [17]fakeUser, slot int, channel byte) {
	t.Helper()
	u := f.users[slot]
	if u.name != order.User || u.password != order.Password || !u.enabled || u.privilege[channel] != privilegeOperator {
		t.Errorf("slot %d holds %+v", slot, u)
	}
	before[slot] = u
	if f.users != before {
		t.Errorf("another slot was changed:\n%+v\nwas\n%+v", f.users, before)
	}
}

// refusing refuses a command, for one slot or for all if that is 0.
func refusing(refused Command, slot byte, err error) func(Command, []byte) error {
	return func(command Command, data []byte) error {
		if command == refused && (slot == 0 || data[0] == slot) {
			return err
		}
		return nil
	}
}

func TestAnAccountIsMadeOnBMCsWithVendorsHabits(t *testing.T) {
	for _, c := range []struct {
		name    string
		prepare func(*fakeBMC)
		slot    int
		channel byte
	}{
		{"as specified", func(*fakeBMC) {}, 3, 1},
		{"slot 2 is empty", func(f *fakeBMC) { f.users[2] = fakeUser{} }, 3, 1},
		{"iLO", func(f *fakeBMC) {
			f.addresses, f.emptyName = map[byte]string{2: fakeAddress}, "(Empty User)"
			f.users[3].enabled = true
		}, 3, 2},
		{"CCh for an empty name", func(f *fakeBMC) { f.refusesEmpty, f.users[3] = true, admin("ops") }, 4, 1},
		{"erased flash", func(f *fakeBMC) { f.emptyName = strings.Repeat("\xff", 16) }, 3, 1},
		{"a user without a name", func(f *fakeBMC) { f.users[3] = admin("") }, 4, 1},
		{"one of an old BMC", func(f *fakeBMC) { f.users[3], f.noStatus, f.refusesEmpty = admin(""), true, true }, 4, 1},
		{"one of another channel", func(f *fakeBMC) { f.users[3].enabled = true }, 4, 1},
		{"a disabled user", func(f *fakeBMC) { f.users[3].name = "old" }, 4, 1},
		{"similar names", func(f *fakeBMC) { f.users[3], f.users[4] = admin("lpmos"), admin("lpmos0a1b2c3e") }, 5, 1},
		{"a name that cannot be read", func(f *fakeBMC) { f.before = refusing(getUserName, 3, codeNotPermitted) }, 4, 1},
		{"only short passwords", func(f *fakeBMC) { f.passwordLength = 16 }, 3, 1},
		{"only long passwords", func(f *fakeBMC) { f.passwordLength = 20 }, 3, 1},
		{"no password twice", func(f *fakeBMC) { f.noReuse = true }, 3, 1},
		{"no limit of sessions", func(f *fakeBMC) { f.accessLength = 3 }, 3, 1},
		{"a limit of sessions", func(f *fakeBMC) { f.accessLength = 4 }, 3, 1},
		{"the address on every channel", func(f *fakeBMC) { f.addresses, f.anyChannel = map[byte]string{8: fakeAddress}, true }, 3, 8},
		{"no channel info", func(f *fakeBMC) { f.before = refusing(getChannelInfo, 0, codeUnknownCommand) }, 3, 1},
		{"one privilege for all channels", func(f *fakeBMC) { f.addresses[2], f.onePrivilege = "0.0.0.0", true }, 3, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFake()
			c.prepare(f)
			before := f.users
			for range 2 {
				if got := f.create(t, order); got != (wire.BMCAccountResult{Slot: c.slot}) {
					t.Fatalf("got %+v, want slot %d", got, c.slot)
				}
				f.wantAccount(t, before, c.slot, c.channel)
			}
			if !f.users[c.slot].console {
				t.Error("the account has no serial over LAN")
			}
		})
	}
}

func TestTheAccountInheritsNothingFromADeletedUser(t *testing.T) {
	f := newFake()
	f.addresses = map[byte]string{1: "10.0.8.1", 3: fakeAddress}
	f.users[3] = admin("")
	f.users[3].enabled = false
	before := f.users
	f.create(t, order)
	f.wantAccount(t, before, 3, 3)
	if got := f.users[3].privilege[1]; got != privilegeNone {
		t.Errorf("it has privilege %d on the other channel", got)
	}
}

func TestAnObstacleIsNamedAndNothingIsWritten(t *testing.T) {
	for _, c := range []struct {
		name       string
		prepare    func(*fakeBMC)
		code, says string
	}{
		{"full", func(f *fakeBMC) {
			for slot := 3; slot < len(f.users); slot++ {
				f.users[slot] = admin(fmt.Sprint("user", slot))
			}
		}, wire.CodeNoFreeSlot, "no free user slot"},
		{"no name can be read", func(f *fakeBMC) { f.before = refusing(getUserName, 0, Code(0xff)) }, wire.CodeNoFreeSlot, "no free user slot"},
		{"the account may be in a silent slot", func(f *fakeBMC) { f.before = refusing(getUserName, 9, errSilent) }, wire.CodeBMCRefused, "slot 9: no response"},
		{"IPMI over LAN is off", func(f *fakeBMC) { f.settings[active] = 0x20 }, wire.CodeIPMIOff, "is disabled"},
		{"only for users", func(f *fakeBMC) { f.limit = 2 }, wire.CodeBMCRefused, "does not allow the Operator"},
		{"it has moved", func(f *fakeBMC) { f.addresses[1] = "10.0.9.22" }, wire.CodeOtherAddress, "address changed"},
		{"always busy", func(f *fakeBMC) { f.before = refusing(getChannelInfo, 0, codeBusy) }, wire.CodeBMCRefused, "busy"},
		{"locked down", func(f *fakeBMC) { f.before = refusing(setUserName, 0, codeNotPermitted) }, wire.CodeBMCRefused, "not allowed from the host OS"},
	} {
		f := newFake()
		c.prepare(f)
		got := f.create(t, order)
		if got.Code != c.code || !strings.Contains(got.Message, c.says) || f.writes > 0 {
			t.Errorf("%s: got %+v after %d writes", c.name, got, f.writes)
		}
	}
}

func TestAnOrderWithoutANameMatchesNoEmptySlot(t *testing.T) {
	f, nameless := newFake(), order
	nameless.User = ""
	if got := f.create(t, nameless); got.Code == "" || f.writes > 0 {
		t.Errorf("got %+v after %d writes", got, f.writes)
	}
}

func TestIPMIOverLANIsSwitchedOnIfThatWasApproved(t *testing.T) {
	f, allowed := newFake(), order
	allowed.EnableIPMI = true
	f.settings = map[byte]byte{stored: 0x28, active: 0x20}
	if got := f.create(t, allowed); got != (wire.BMCAccountResult{Slot: 3, EnabledIPMI: true}) {
		t.Errorf("got %+v", got)
	}
	if f.settings[stored] != 0x2a || f.settings[active] != 0x22 {
		t.Errorf("the channel's settings are %x", f.settings)
	}
	if got := f.create(t, allowed); got.EnabledIPMI {
		t.Error("it says that it switched on what was on")
	}
}

func TestWhatABMCDoesNotTakeIsTold(t *testing.T) {
	f := newFake()
	f.before = refusing(setUserPayloadAccess, 0, codeUnknownCommand)
	if got := f.create(t, order); got != (wire.BMCAccountResult{Slot: 3, NoConsole: true}) {
		t.Errorf("without serial over LAN: %+v", got)
	}

	f = newFake()
	f.passwordLength = 1
	if got := f.create(t, order); !strings.Contains(got.Message, "failed to set the password") || f.users[3].enabled {
		t.Errorf("with a refused password: %+v and %+v", got, f.users[3])
	}

	f = newFake()
	f.keepsNoAccess = true
	if got := f.create(t, order); !strings.Contains(got.Message, "does not show the user as enabled") {
		t.Errorf("with a forgotten privilege: %+v", got)
	}
}

// Each command in turn is carried out, but its answer is lost. Then the BMC either recovers, or stays
// silent until another order comes, with another password.
func TestThereIsOneAccountWhicheverAnswerIsLost(t *testing.T) {
	for _, recovers := range []bool{true, false} {
		for lost, asked := 1, 1; lost <= asked; lost++ {
			f := newFake()
			f.noReuse = true
			before, first := f.users, order
			asked = 0
			f.after = func(Command, []byte) error {
				asked++
				if asked != lost {
					return nil
				}
				if !recovers {
					f.before = func(Command, []byte) error { return codeTimeout }
				}
				return errSilent
			}
			if !recovers {
				first.Password = "An0ther_one"
			}
			got := f.create(t, first)
			if !recovers {
				f.before, f.after = nil, nil
				got = f.create(t, order)
			}
			if got.Code != "" {
				t.Fatalf("answer %d was lost: %+v", lost, got)
			}
			f.wantAccount(t, before, 3, 1)
		}
	}
}

// recorded answers from a script: a length, and then that many bytes, of which the first is the code.
type recorded struct{ script []byte }

func (r *recorded) Ask(context.Context, Command, ...byte) ([]byte, error) {
	if len(r.script) < 2 {
		return nil, codeInvalidField
	}
	end := min(2+int(r.script[0]%20), len(r.script))
	answer := r.script[1:end]
	r.script = r.script[end:]
	if answer[0] != 0 {
		return nil, Code(answer[0])
	}
	return answer[1:], nil
}

func FuzzAnswers(f *testing.F) {
	const lan = "\x02\x00\x01\x04" + "\x05\x00\x11\x0a\x00\x09\x15"
	f.Add([]byte("\x04\x00\x20\x01\x02\x14" + "\x05\x00\x11\x0a\x00\x09\x15" + "\x07\x00\x11\x02\x00\x00\x00\x00\x01"))
	f.Add([]byte(lan + strings.Repeat("\x00\xcc", 10) + "\x02\x00\x22\x04" + "\x04\x00\x03\x80\x01\x0f" + "\x00\xcc" + "\x04\x00\x03\x80\x01\x0f" + strings.Repeat("\x00\x00", 5)))
	f.Fuzz(func(t *testing.T, script []byte) {
		describe(t.Context(), &recorded{script})
		result := createAccount(t.Context(), &recorded{script}, order)
		if result.Code == "" && result.Slot < firstSlot {
			t.Errorf("it used slot %d", result.Slot)
		}
	})
}
