// Package tpm seals a passphrase to a TPM 2.0, so that the tpm2 pin of clevis opens it on this machine and no other. It
// binds no PCR and stores nothing in the TPM. Its only change there is to reset the counter of failed authorizations.
package tpm

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"syscall"
)

// Device is the first TPM behind Linux's resource manager. A TPM 1.2 has none.
const Device = "/dev/tpmrm0"

// Reasons why a TPM cannot be used. Each says what the machine's owner can do.
var (
	ErrMissing = errors.New("no TPM 2.0 was found; enable it in the firmware setup")
	ErrOwned   = errors.New("the TPM has an owner password, so the OS could not unlock the disk; " +
		"remove the password, or clear the TPM in the firmware setup")
	ErrLockoutPassword = errors.New("the TPM has a lockout password, so a few power cuts would lock it; " +
		"remove the password, or clear the TPM in the firmware setup")
	ErrDisabled  = errors.New("the TPM's storage hierarchy is disabled; enable it in the firmware setup")
	ErrLockedOut = errors.New("the TPM is locked out after a wrong lockout password; " +
		"leave the machine on until the lockout ends, usually 24 hours, or clear the TPM in the firmware setup")
)

// Open opens a TPM's device.
func Open(path string) (*os.File, error) {
	// os.Open would make the descriptor non-blocking, and the driver then returns an empty response while it works.
	fd, err := syscall.Open(path, syscall.O_RDWR|syscall.O_CLOEXEC, 0)
	if errors.Is(err, syscall.ENOENT) {
		return nil, ErrMissing
	}
	if err != nil {
		return nil, fmt.Errorf("cannot open the TPM %s: %w", path, err)
	}
	return os.NewFile(uintptr(fd), path), nil
}

// checkUsable reads the TPM's flags. Trying the passwords would be worse: one wrong lockout password blocks it for a day.
func checkUsable(tpm io.ReadWriter) error {
	const (
		properties                   = 6
		permanent, startupClear      = 0x200, 0x201
		ownerAuthSet, lockoutAuthSet = 1 << 0, 1 << 2
		storageEnabled               = 1 << 1
	)
	r, err := call(tpm, getCapability, u32(properties), u32(permanent), u32(2))
	if err != nil {
		return err
	}
	r.bytes(1 + 4 + 4) // whether there is more, the capability and the count
	first, flags, second, enabled := r.u32(), r.u32(), r.u32(), r.u32()
	switch {
	case r.err != nil || first != permanent || second != startupClear:
		return errors.New("the TPM does not report its state")
	case flags&ownerAuthSet != 0:
		return ErrOwned
	case flags&lockoutAuthSet != 0:
		return ErrLockoutPassword
	case enabled&storageEnabled == 0:
		return ErrDisabled
	}
	return nil
}

// resetCounter undoes earlier power cuts. A TPM counts each as a failed authorization if clevis's parent key was in use.
func resetCounter(tpm io.ReadWriter) error {
	_, err := callOn(tpm, resetLockout, lockoutHierarchy)
	var refused *responseError
	if errors.As(err, &refused) && refused.code == codeLockout {
		return ErrLockedOut
	}
	return err
}

// Algorithms and object attributes (TPM 2.0 Library, part 2).
const (
	algAES, algKeyedHash, algSHA256, algNull, algECC, algCFB = 0x06, 0x08, 0x0b, 0x10, 0x23, 0x43
	curveP256                                                = 0x03

	fixedTPM, fixedParent, sensitiveDataOrigin = 1 << 1, 1 << 4, 1 << 5
	userWithAuth, adminWithPolicy, noDA        = 1 << 6, 1 << 7, 1 << 10
	restricted, decrypt                        = 1 << 16, 1 << 17
)

// parentTemplate has to equal that of "tpm2_createprimary -g sha256 -G ecc", by which clevis derives the same key again.
func parentTemplate() []byte {
	return sized(
		u16(algECC, algSHA256),
		u32(fixedTPM|fixedParent|sensitiveDataOrigin|userWithAuth|restricted|decrypt),
		sized(), // no policy
		u16(algAES, 128, algCFB),
		u16(algNull, curveP256, algNull), // scheme, curve and KDF
		sized(), sized())                 // the point
}

func sealedTemplate() []byte {
	return sized(
		u16(algKeyedHash, algSHA256),
		u32(fixedTPM|fixedParent|userWithAuth|adminWithPolicy|noDA),
		sized(), // no policy
		u16(algNull),
		sized())
}

// noCreationData ends both commands that create an object: no outside info and no PCRs.
func noCreationData() []byte { return slices.Concat(sized(), u32(0)) }

// sealedObject is what only the TPM that has made it can open.
type sealedObject struct{ public, private []byte }

// seal also proves that the TPM returns the secret.
func seal(tpm io.ReadWriter, secret []byte) (sealedObject, error) {
	var object sealedObject
	err := withParent(tpm, func(parent uint32) error {
		r, err := callOn(tpm, create, parent, sized(sized(), sized(secret)), sealedTemplate(), noCreationData())
		if err != nil {
			return err
		}
		r.u32() // the size of the parameters
		object.private = sized(r.sized())
		object.public = sized(r.sized())
		return r.err
	})
	if err != nil {
		return object, err
	}
	// With a parent that is derived again, as at every boot.
	return object, withParent(tpm, func(parent uint32) error { return checkUnseals(tpm, parent, object, secret) })
}

func withParent(tpm io.ReadWriter, use func(parent uint32) error) error {
	r, err := callOn(tpm, createPrimary, ownerHierarchy, sized(sized(), sized()), parentTemplate(), noCreationData())
	if err != nil {
		return err
	}
	parent := r.u32()
	if r.err != nil {
		return r.err
	}
	defer flush(tpm, parent)
	return use(parent)
}

func checkUnseals(tpm io.ReadWriter, parent uint32, object sealedObject, secret []byte) error {
	r, err := callOn(tpm, load, parent, object.private, object.public)
	if err != nil {
		return err
	}
	handle := r.u32()
	if r.err != nil {
		return r.err
	}
	defer flush(tpm, handle)
	r, err = callOn(tpm, unseal, handle)
	if err != nil {
		return err
	}
	r.u32() // the size of the parameters
	if !bytes.Equal(r.sized(), secret) {
		return errors.New("the TPM did not return the key that it had sealed")
	}
	return nil
}

// flush frees an object's memory. If that fails, closing the device does it.
func flush(tpm io.ReadWriter, handle uint32) { _, _ = call(tpm, flushContext, u32(handle)) }
