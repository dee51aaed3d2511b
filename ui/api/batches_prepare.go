package api

import (
	"errors"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// prepareFlagOf has the findings that advise lpmos image prepare, by kind.
var prepareFlagOf = map[string]string{
	"add_package":          "--package NAME",
	"data_needs_tools":     "--data",
	"not_ready_for_mirror": "--mirror",
	"prepare_for_metal":    "--for-metal",
	"root_unknown":         "--mirror",
}

func prepareFlags(findings ...wire.Finding) (flags []string) {
	for _, f := range findings {
		if prepareFlagOf[f.Kind] != "" {
			flags = append(flags, prepareFlagOf[f.Kind])
		}
		flags = slices.Concat(flags, prepareFlags(f.Because...), prepareFlags(f.Hints...))
	}
	slices.Sort(flags)
	return slices.Compact(flags)
}

func prepareFlagsOfError(err error) []string {
	refused, ok := errors.AsType[*fleet.Error](err)
	if !ok || refused.Finding == nil {
		return nil
	}
	return prepareFlags(*refused.Finding)
}
