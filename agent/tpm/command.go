package tpm

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"
)

// command is a TPM command (TPM 2.0 Library, part 3).
type command struct {
	name string
	code uint32
}

var (
	createPrimary = command{"TPM2_CreatePrimary", 0x131}
	resetLockout  = command{"TPM2_DictionaryAttackLockReset", 0x139}
	create        = command{"TPM2_Create", 0x153}
	load          = command{"TPM2_Load", 0x157}
	unseal        = command{"TPM2_Unseal", 0x15e}
	flushContext  = command{"TPM2_FlushContext", 0x165}
	getCapability = command{"TPM2_GetCapability", 0x17a}
)

// Constants of part 2.
const (
	tagNoSessions = 0x8001
	tagSessions   = 0x8002

	ownerHierarchy   = 0x40000001
	passwordSession  = 0x40000009
	lockoutHierarchy = 0x4000000a

	codeYielded = 0x908
	codeTesting = 0x90a
	codeLockout = 0x921
	codeRetry   = 0x922

	// Resetting the lockout counter writes to the TPM's flash memory, which may be rate limited or in use.
	codeNVRate        = 0x920
	codeNVUnavailable = 0x923
)

const (
	headerBytes   = 10
	responseBytes = 4096 // Linux's TPM_BUFSIZE
	attempts      = 50
	retryPause    = 100 * time.Millisecond
)

var (
	be           = binary.BigEndian
	errTruncated = errors.New("the TPM's response is truncated")
)

// responseError is a command that the TPM has refused.
type responseError struct {
	command command
	code    uint32
}

func (e *responseError) Error() string {
	return fmt.Sprintf("%s failed with response code %#x", e.command.name, e.code)
}

// call sends a command that needs no authorization, and returns the response after its header.
func call(tpm io.ReadWriter, c command, parameters ...[]byte) (*response, error) {
	return send(tpm, tagNoSessions, c, slices.Concat(parameters...))
}

// callOn sends a command for an entity whose password is empty.
func callOn(tpm io.ReadWriter, c command, handle uint32, parameters ...[]byte) (*response, error) {
	session := slices.Concat(u32(passwordSession), sized(), []byte{0}, sized()) // no nonce, attributes or password
	return send(tpm, tagSessions, c, slices.Concat(u32(handle), u32(uint32(len(session))), session, slices.Concat(parameters...)))
}

func send(tpm io.ReadWriter, tag uint16, c command, body []byte) (*response, error) {
	request := slices.Concat(u16(tag), u32(uint32(headerBytes+len(body))), u32(c.code), body)
	for attempt := 1; ; attempt++ {
		b, err := exchange(tpm, request)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", c.name, err)
		}
		code := be.Uint32(b[6:])
		if code == 0 {
			return &response{rest: b[headerBytes:]}, nil
		}
		busy := code == codeRetry || code == codeYielded || code == codeTesting || code == codeNVRate || code == codeNVUnavailable
		if !busy || attempt == attempts {
			return nil, &responseError{c, code}
		}
		time.Sleep(retryPause)
	}
}

// exchange reads the response in one call, as Linux's driver expects.
func exchange(tpm io.ReadWriter, request []byte) ([]byte, error) {
	_, err := tpm.Write(request)
	if err != nil {
		return nil, err
	}
	b := make([]byte, responseBytes)
	n, err := tpm.Read(b)
	if err != nil {
		return nil, err
	}
	if n < headerBytes || be.Uint32(b[2:]) != uint32(n) {
		return nil, errTruncated
	}
	return b[:n], nil
}

// response is read field by field. After the first field that is missing, err is set and all are zero.
type response struct {
	rest []byte
	err  error
}

func (r *response) bytes(n int) []byte {
	if n > len(r.rest) {
		r.rest, r.err = nil, errTruncated
		return make([]byte, n)
	}
	b := r.rest[:n]
	r.rest = r.rest[n:]
	return b
}

func (r *response) u32() uint32 { return be.Uint32(r.bytes(4)) }

// sized returns the contents of a TPM2B.
func (r *response) sized() []byte { return r.bytes(int(be.Uint16(r.bytes(2)))) }

func u32(n uint32) []byte { return be.AppendUint32(nil, n) }

func u16(list ...uint16) (b []byte) {
	for _, n := range list {
		b = be.AppendUint16(b, n)
	}
	return b
}

// sized makes a TPM2B.
func sized(parts ...[]byte) []byte {
	b := slices.Concat(parts...)
	return append(u16(uint16(len(b))), b...)
}
