//go:build !linux

package consensus

import "errors"

// Nodes run on Linux. Elsewhere, the client imports this package but opens no data directory.

func measureSpace(string) (diskSpace, error) { return diskSpace{}, errors.ErrUnsupported }

func fileIdentity(string) string { return "" }
