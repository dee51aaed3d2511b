package bmc

import (
	"cmp"
	"context"
	"errors"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// BootOptionReader is a Driver that may know the firmware's boot entries as of the last POST.
type BootOptionReader interface {
	// NetbootEntries names the enabled network boot entries. It fails unless the BMC shows all of its entries.
	NetbootEntries(ctx context.Context) ([]string, error)
}

const maxBootOptions = 64

var networkEntry = lazyregexp.New(`(?i)pxe|http|network|ethernet|\bNIC|\bIBA\b|\bIPv?[46]\b|\bMAC\(`)

func (d *redfishDriver) NetbootEntries(ctx context.Context) (names []string, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	system, err := d.get(ctx, d.system)
	if err != nil {
		return nil, err
	}
	paths, more, err := d.members(ctx, system.Boot.BootOptions.Path, maxBootOptions)
	if more || len(paths) == 0 {
		return nil, cmp.Or(err, errors.ErrUnsupported)
	}
	for _, path := range paths {
		var option struct {
			DisplayName, Alias, UefiDevicePath string
			BootOptionEnabled                  *bool
		}
		if err := d.getInto(ctx, path, &option); err != nil {
			return nil, err
		}
		enabled := option.BootOptionEnabled == nil || *option.BootOptionEnabled
		if enabled && networkEntry.MatchString(option.DisplayName+" "+option.Alias+" "+option.UefiDevicePath) {
			name := cmp.Or(option.DisplayName, option.Alias, option.UefiDevicePath)
			names = append(names, plain.Clip(d.target.clean(name), 100))
		}
	}
	return names, nil
}
