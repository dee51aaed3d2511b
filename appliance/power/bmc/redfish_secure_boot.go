package bmc

import (
	"context"
	"errors"
)

// SecureBootReader is a Driver that may know whether Secure Boot is enabled for the next boot.
type SecureBootReader interface {
	SecureBoot(ctx context.Context) (enabled bool, err error)
}

func (d *redfishDriver) SecureBoot(ctx context.Context) (bool, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	r, err := d.get(ctx, d.system)
	if err == nil && r.SecureBoot.Path != "" {
		r, err = d.get(ctx, r.SecureBoot.Path)
	}
	if err != nil {
		return false, err
	}
	if r.SecureBootEnable == nil {
		return false, errors.ErrUnsupported
	}
	return *r.SecureBootEnable, nil
}
