//go:build !linux

package consensus

import "errors"

// Nodes run on Linux. Elsewhere, the client imports this package but opens no data directory.

func freeBytes(string) (uint64, error) { return 0, errors.ErrUnsupported }

func fileIdentity(string) string { return "" }
