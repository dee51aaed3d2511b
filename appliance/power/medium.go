package power

import (
	"context"
	"errors"
	"net/url"
	"path"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// A machine can be configured to boot from virtual media instead of the network. The agent's report completes the power
// request, and the next poll ejects the ISO. The poll also ejects it after a failure.

func (j *job) usesMedium(r fleet.PowerRequest) bool { return r.Netboot && j.m.BootsByVirtualMedia() }

func (j *job) insertMedium(ctx context.Context) error {
	drive, hasDrive := j.driver.(bmc.VirtualMedia)
	refuse := func(why string) error {
		return &bmc.Error{Kind: bmc.KindMedium, Text: "the machine is set to boot from virtual media, but " + why,
			Hint: "Resolve the conflict, or switch to network boot: lpmos machine set " + j.m.Name + " --boots-by network"}
	}
	switch {
	case !hasDrive:
		return refuse("its BMC connection does not use Redfish")
	case bootModeOf(j.m) == bmc.ModeBIOS:
		return refuse("the boot ISO requires UEFI and the machine uses legacy BIOS")
	case j.m.NextBoot != nil && !j.m.NextBoot.Agent():
		return refuse("boot profile " + j.m.NextBoot.Profile + " requires a network boot")
	}
	url, err := j.Medium(ctx, j.m.ID, j.addr)
	if refusal, isRefusal := errors.AsType[*fleet.Error](err); isRefusal {
		return refuse(refusal.Message)
	}
	if err != nil {
		return errOvertaken
	}
	url, err = j.atBMCsSite(ctx, url)
	if err != nil {
		return err
	}
	url = j.preferInserted(ctx, url)
	if err := drive.Insert(ctx, url); err != nil {
		return err
	}
	j.iso = url
	return nil
}

// preferInserted returns the URL in the drive if that is the same ISO on a node that is up, and else the wanted URL.
func (j *job) preferInserted(ctx context.Context, wanted string) string {
	reader, canRead := j.driver.(bmc.MediaReader)
	if !canRead || wanted == j.iso || !j.m.HasVirtualMedium() {
		return wanted
	}
	inserted, _ := reader.Inserted(ctx) // Insert reports the error
	if path.Base(inserted) == path.Base(wanted) && j.isServed(inserted) {
		return inserted
	}
	return wanted
}

// atBMCsSite rewrites a boot ISO's URL to point to the node that can reach the BMC. Any node can serve the ISO once it
// has applied the log entry with the ticket.
func (j *job) atBMCsSite(ctx context.Context, medium string) (string, error) {
	if j.via.path == nil || j.via.path.IsLocal() {
		return medium, nil
	}
	_, bootURL, err := j.via.path.Reach(ctx, j.addr)
	if err != nil {
		return "", &bmc.Error{Kind: bmc.KindUnreachable, Text: err.Error()}
	}
	parsed, err := url.Parse(medium)
	if err != nil || bootURL == "" { // that node has no boot port
		return medium, err
	}
	return bootURL + parsed.RequestURI(), nil
}

func (j *job) bootMediumOnce(ctx context.Context, r fleet.PowerRequest) error {
	err := j.insertMedium(ctx)
	if err == nil {
		err = j.driver.(bmc.VirtualMedia).BootMediumOnce(ctx)
	}
	if r.NetbootOptional && bmc.KindOf(err) == bmc.KindMedium {
		return nil
	}
	return err
}
