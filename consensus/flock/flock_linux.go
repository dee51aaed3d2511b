package flock

import (
	"errors"
	"os"
	"syscall"
)

// Lock takes an open file without waiting. On an error the file stays open.
func Lock(f *os.File) (*File, error) {
	err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return nil, ErrHeld
	}
	if err != nil {
		return nil, err
	}
	return &File{f}, nil
}

// Close gives the lock back and closes the file. Closing alone would not do: a
// program that is being started has a copy of every open file until it runs, and
// the lock lasts as long as the last copy (flock(2)).
func (f *File) Close() error {
	return errors.Join(syscall.Flock(int(f.Fd()), syscall.LOCK_UN), f.File.Close())
}
