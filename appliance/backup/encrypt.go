package backup

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"filippo.io/age"
)

// A Passphrase protects a backup. It is never printed.
type Passphrase string

// String keeps it out of logs and messages.
func (Passphrase) String() string { return "[redacted]" }

// GoString is what %#v prints.
func (Passphrase) GoString() string { return "[redacted]" }

// MarshalText is what JSON gets.
func (Passphrase) MarshalText() ([]byte, error) { return []byte("[redacted]"), nil }

// shortest is the minimum length of a passphrase. A stolen file can be attacked for years, at about a
// second per guess.
const shortest = 12

// Check refuses a passphrase that is too short.
func (p Passphrase) Check() error {
	if n := utf8.RuneCountInString(string(p)); n < shortest {
		return fmt.Errorf("the passphrase is too short (%d characters); use at least %d, for example four words", n, shortest)
	}
	return nil
}

// Work is the scrypt work factor, as a power of two: 18 takes a second and 256 MB per guess. Files
// above maxWork are refused, because they would exhaust memory.
const (
	Work    = 18
	maxWork = 20
)

const intro = "age-encryption.org/v1\n"

// isEncrypted reports whether r starts like an age file.
func isEncrypted(r io.ReaderAt) (bool, error) {
	head := make([]byte, len(intro))
	n, err := r.ReadAt(head, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return false, err
	}
	return bytes.Equal(head[:n], []byte(intro)), nil
}

// Encrypt returns a writer that encrypts to w with the given work factor. The output is complete only
// after Close.
func Encrypt(w io.Writer, p Passphrase, work int) (io.WriteCloser, error) {
	to, err := age.NewScryptRecipient(string(p))
	if err != nil {
		return nil, fmt.Errorf("encryption failed: %w", err)
	}
	to.SetWorkFactor(work)
	out, err := age.Encrypt(w, to)
	if err != nil {
		return nil, fmt.Errorf("encryption failed: %w", err)
	}
	return out, nil
}

// ErrPassphrase says that a file does not open with this passphrase.
var ErrPassphrase = errors.New("wrong passphrase, or the file header was modified")

// ErrAltered says that a file is not as it was written.
var ErrAltered = errors.New("the file is truncated, modified or corrupt")

// Decrypt returns the plaintext of the size bytes of r. Each part is authenticated before it is
// returned, so altered data causes an error. A truncated file is refused at once.
func Decrypt(r io.ReaderAt, size int64, p Passphrase) (*io.SectionReader, error) {
	with, err := age.NewScryptIdentity(string(p))
	if err != nil {
		return nil, ErrPassphrase // an empty one
	}
	with.SetMaxWorkFactor(maxWork)
	plain, n, err := age.DecryptReaderAt(r, size, with)
	var none *age.NoIdentityMatchError
	switch {
	case errors.As(err, &none), errors.Is(err, age.ErrIncorrectIdentity):
		return nil, ErrPassphrase
	case err != nil:
		return nil, fmt.Errorf("%w (%w)", ErrAltered, err)
	}
	return io.NewSectionReader(marked{plain}, 0, n), nil
}

// marked wraps read errors in ErrAltered.
type marked struct{ io.ReaderAt }

func (m marked) ReadAt(b []byte, off int64) (int, error) {
	n, err := m.ReaderAt.ReadAt(b, off)
	if err != nil && !errors.Is(err, io.EOF) {
		err = fmt.Errorf("%w (%w)", ErrAltered, err)
	}
	return n, err
}
