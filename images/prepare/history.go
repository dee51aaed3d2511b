package prepare

import (
	"fmt"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// record describes this run for the image's history. It leaves out Sources, which may hold passwords.
func (o Options) record() wire.PrepareRun {
	var run wire.PrepareRun
	add := func(given bool, option string) {
		if given {
			run.Options = append(run.Options, option)
		}
	}
	add(o.CapturedFrom != "", "captured from "+o.CapturedFrom)
	add(o.ForMetal, "--for-metal")
	add(o.Mirror, "--mirror")
	add(o.Encrypt, "--encrypt")
	add(o.Data, "--data")
	add(o.Network, "--network")
	add(o.Var, "--var")
	if o.RootBytes%1e9 == 0 {
		add(o.RootBytes > 0, fmt.Sprintf("--root-size %dGB", o.RootBytes/1e9))
	} else {
		add(true, fmt.Sprintf("--root-size %dMiB", roundUp(o.RootBytes, mib)/mib))
	}
	for _, s := range o.Splits {
		add(true, "--split "+s.Text)
	}
	add(len(o.Packages) > 0, "--package "+strings.Join(o.Packages, ","))
	add(len(o.KernelArgs) > 0, "--kernel-args '"+o.KernelArgs.String()+"'")
	if o.Script != nil {
		run.Script = o.Script.Name
		run.ScriptSHA256 = o.Script.SHA256
	}
	return run
}
