// Package backup encrypts, reads and restores backups, and recovers a node whose cluster has lost
// its majority. A backup is an age file (https://age-encryption.org/v1), so it can also be
// decrypted without lpmos.
package backup

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math"
	"os"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// ErrUnencrypted refuses a plain backup that the user has not explicitly allowed.
var ErrUnencrypted = errors.New("the backup uses an older, unencrypted format, so anyone with access to the file could have modified it")

// countKeys fills in RecoveryKeys.
func (i *Info) countKeys(s *fleet.State) {
	for _, ring := range s.KeyRings() {
		i.RecoveryKeys += len(ring.Keys)
	}
}

// Read reads a file written by lpmos backup. It asks for the passphrase only if the file is encrypted.
// The size and digest returned are those of the file, not of the plaintext.
func Read(f *os.File, passphrase func() (Passphrase, error), allowPlain bool) (Info, *fleet.State, error) {
	fail := func(err error) (Info, *fleet.State, error) {
		return Info{}, nil, fmt.Errorf("%s: %w", f.Name(), err)
	}
	is, err := isEncrypted(f)
	if err != nil {
		return Info{}, nil, fmt.Errorf("cannot read the backup: %w", err)
	}
	if !is {
		info, state, err := ReadPlain(f)
		switch {
		case err != nil:
			return fail(err)
		case !allowPlain:
			return fail(ErrUnencrypted)
		}
		info.countKeys(state)
		return info, state, nil
	}
	p, err := passphrase()
	if err != nil {
		return Info{}, nil, err
	}
	sum := sha256.New()
	size, err := io.Copy(sum, io.NewSectionReader(f, 0, math.MaxInt64))
	if err != nil {
		return Info{}, nil, fmt.Errorf("cannot read the backup: %w", err)
	}
	plain, err := Decrypt(f, size, p)
	if err != nil {
		return fail(fmt.Errorf("%w: %w", ErrUnusable, err))
	}
	info, state, err := ReadPlain(plain)
	if err != nil {
		return fail(err)
	}
	info.countKeys(state)
	info.Bytes, info.SHA256 = size, fmt.Sprintf("%x", sum.Sum(nil))
	return info, state, nil
}
