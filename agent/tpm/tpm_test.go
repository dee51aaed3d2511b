package tpm

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/luks"
	"github.com/lpmos/lpmos/appliance/testkit"
)

func newSlotOn(device *testkit.TPM) (luks.Slot, error) {
	conn := device.Dial()
	defer func() { _ = conn.Close() }()
	return NewSlot(conn)
}

// opens reports whether clevis gets the slot's passphrase from this TPM.
func opens(t *testing.T, device *testkit.TPM, slot luks.Slot) bool {
	t.Helper()
	testkit.Need(t, "clevis", "clevis-decrypt-tpm2")
	var jwe map[string]string
	if err := json.Unmarshal(slot.Clevis, &jwe); err != nil {
		t.Fatal(err)
	}
	clevis := device.Command("clevis", "decrypt")
	clevis.Stdin = strings.NewReader(strings.Join([]string{jwe["protected"], "", jwe["iv"], jwe["ciphertext"], jwe["tag"]}, "."))
	out, err := clevis.Output()
	run(t, device, "flushcontext", "--transient-object") // as a kernel does
	return err == nil && string(out) == slot.Passphrase
}

func run(t *testing.T, device *testkit.TPM, args ...string) string {
	t.Helper()
	out, err := device.Command("tpm2", args...).CombinedOutput()
	if err != nil {
		t.Fatalf("tpm2 %v: %v\n%s", args, err, out)
	}
	return string(out)
}

func TestClevisOpensASlotWithItsTPMOnly(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	device := testkit.NewTPM(t)
	slot, err := newSlotOn(device)
	if err != nil {
		t.Fatal(err)
	}
	if left := run(t, device, "getcap", "handles-transient") + run(t, device, "getcap", "handles-persistent"); left != "" {
		t.Errorf("the TPM still holds %s", left)
	}
	device.CutPower()
	if !opens(t, device, slot) {
		t.Error("clevis does not open the slot")
	}
	if opens(t, testkit.NewTPM(t), slot) {
		t.Error("another TPM opens the slot")
	}
}

func TestAnInstallUnlocksATPMThatPowerCutsHaveLocked(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	device := testkit.NewTPM(t)
	old, err := newSlotOn(device)
	if err != nil {
		t.Fatal(err)
	}
	for cuts := 0; opens(t, device, old); cuts++ {
		if cuts == 10 {
			t.Fatal("power cuts do not lock this TPM")
		}
		device.CutPower()
	}
	slot, err := newSlotOn(device)
	if err != nil || !opens(t, device, slot) || !opens(t, device, old) {
		t.Errorf("the new and the old slot should both open: %v", err)
	}
}

func TestAnUnusableTPMIsRefusedWithTheReason(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	for want, args := range map[error]string{
		ErrOwned:           "changeauth -c owner secret",
		ErrLockoutPassword: "changeauth -c lockout secret",
		ErrDisabled:        "hierarchycontrol -C owner shEnable clear",
		ErrLockedOut:       "dictionarylockout --clear-lockout --auth wrong",
	} {
		device := testkit.NewTPM(t)
		_ = device.Command("tpm2", strings.Fields(args)...).Run() // the wrong password fails
		before := run(t, device, "getcap", "properties-variable")
		_, err := newSlotOn(device)
		if !errors.Is(err, want) {
			t.Errorf("after tpm2 %s: %v", args, err)
		}
		if run(t, device, "getcap", "properties-variable") != before {
			t.Errorf("after tpm2 %s, the refusal has changed the TPM", args)
		}
	}
	if _, err := Open(filepath.Join(t.TempDir(), "tpmrm0")); !errors.Is(err, ErrMissing) {
		t.Errorf("without a device: %v", err)
	}
}

// scripted answers each command with success and the next body.
type scripted struct{ bodies [][]byte }

func (s *scripted) Write(p []byte) (int, error) { return len(p), nil }

func (s *scripted) Read(p []byte) (int, error) {
	if len(s.bodies) == 0 {
		return 0, io.EOF
	}
	body := s.bodies[0]
	s.bodies = s.bodies[1:]
	return copy(p, slices.Concat(u16(tagNoSessions), u32(uint32(headerBytes+len(body))), u32(0), body)), nil
}

// A TPM that does not return the sealed key must never pass, whatever it answers.
func FuzzResponses(f *testing.F) {
	state := slices.Concat([]byte{0}, u32(6), u32(2), u32(0x200), u32(0), u32(0x201), u32(2))
	f.Add(state, u32(0x80000000), slices.Concat(u32(8), sized([]byte("ab")), sized([]byte("cd"))), slices.Concat(u32(4), sized([]byte("no"))))
	f.Add(state, []byte{1}, bytes.Repeat([]byte{0xff}, 8), []byte{})
	f.Fuzz(func(t *testing.T, state, handle, created, unsealed []byte) {
		_, err := NewSlot(&scripted{[][]byte{state, nil, handle, created, nil, handle, handle, unsealed, nil, nil}})
		if err == nil {
			t.Error("the TPM was accepted")
		}
	})
}
