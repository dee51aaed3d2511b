package installcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/imagecmd"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// preparer carries out --prepare, or recommends it.
type preparer struct {
	node   *cli.Node
	cmd    *cobra.Command
	client *client.Client

	enabled, dryRun, eraseData bool

	hostChecked bool
	advice      string // replaces the node's advice to prepare the image, if it is set
}

const askAnAdmin = "to prepare the image and review the install again, have an admin run this on Linux"

// checkUser refuses --prepare for a user or an OS that cannot use it.
func (p *preparer) checkUser() error {
	if !p.enabled {
		return nil
	}
	who, err := p.client.WhoAmI(p.cmd.Context())
	switch {
	case cli.ClientOnly:
		err = &cli.Hinted{Err: &cli.UsageError{Err: errors.New("--prepare works only on Linux")}}
	case err != nil || who.Role == people.Admin || who.Role == "": // the next request says how to sign in
		return err
	default:
		err = &client.Error{Problem: *types.NewProblem(http.StatusForbidden, "--prepare imports an image, which requires the admin role")}
	}
	if !p.node.JSON {
		cli.OfferCommands(p.cmd, askAnAdmin, p.command())
	}
	return err
}

// checkHost must pass before an image for arch is downloaded.
func (p *preparer) checkHost(arch string) error {
	if !p.enabled {
		return nil
	}
	skipsRoot := p.dryRun || p.hostChecked
	p.hostChecked = true
	return imagecmd.CheckPrepareHost(p.cmd.Context(), p.cmd.ErrOrStderr(), arch, skipsRoot)
}

// provide takes the response to req, and points req at a prepared copy if the machines need one. It returns the review
// of that copy. A dry run is done if the copy does not exist yet.
func (p *preparer) provide(req *types.BatchRequest, review types.Review, failure error) (_ types.Review, done bool, _ error) {
	if !p.enabled || (failure != nil && len(cli.FailureOf(failure).PrepareFlags) == 0) {
		return review, false, failure
	}
	for range 3 { // the review of a copy may ask for further flags
		source, flags, err := p.neededCopy(*req, review, failure)
		if err != nil {
			return types.Review{}, false, err
		}
		name := settings.CopyName(source.Name, source.Digest, flags)
		if len(flags) == 0 || name == req.Settings.Image {
			break
		}
		// The refusal of a whole request says only that some machine has data.
		coversEachMachine := failure == nil || len(req.Machines) == 1
		_, exists, err := cachedImage(p.cmd.Context(), p.client, name)
		switch {
		case err != nil:
		case !exists && coversEachMachine && p.allLackEraseData(rowsOf(review, failure)):
			p.enabled = false // show the refusal now, and not after minutes of work
			return review, false, failure
		case !exists:
			err = p.makeCopy(source, name, flags)
			done = p.dryRun
		case !p.node.JSON:
			cli.Row(p.cmd.ErrOrStderr(), "using the prepared image "+name)
		}
		if err != nil || done {
			return types.Review{}, done, err
		}
		req.Settings.Image = name
		review, failure = planWithBMCs(p.cmd.Context(), p.client, *req)
	}
	return review, false, failure
}

func (p *preparer) allLackEraseData(rows []types.ReviewRow) bool {
	needsNoFlag := func(row types.ReviewRow) bool { return !needsEraseData(row, false) && row.Args["has_data"] == "" }
	return !p.eraseData && !slices.ContainsFunc(rows, needsNoFlag)
}

// makeCopy only says what it would do in a dry run.
func (p *preparer) makeCopy(source types.Image, name string, flags []string) error {
	if err := p.checkHost(source.Arch); err != nil {
		return err
	}
	what := fmt.Sprintf("image %s with %s as %s", source.Name, strings.Join(flags, " "), name)
	if p.dryRun {
		p.node.OfferCommand(p.cmd) // no disk was shown, so it has to ask
		result := map[string]any{"image": name, "source": source.Name, "prepare_flags": flags}
		return p.node.Print(p.cmd.OutOrStdout(), result, func(w io.Writer) {
			cli.Row(w, "dry run: this would prepare "+what+", then show the review")
		})
	}
	cli.Row(p.cmd.ErrOrStderr(), "preparing "+what)
	return imagecmd.PrepareCopy(p.cmd.Context(), p.client, p.cmd.ErrOrStderr(), source, name, flags)
}

// neededCopy returns the image to prepare and all flags for it. There are no flags if the images can stay as they are.
func (p *preparer) neededCopy(req types.BatchRequest, review types.Review, failure error) (source types.Image, flags []string, err error) {
	all, err := p.client.Images(p.cmd.Context())
	if err != nil {
		return source, nil, err
	}
	var needed, applied []string
	sources := map[string]bool{}
	for _, row := range rowsOf(review, failure) {
		name := cmp.Or(row.Image, row.Args["image"])
		at := slices.IndexFunc(all, func(img types.Image) bool { return img.Name == name })
		if at < 0 {
			if req.Reinstall && req.Preset == "" && req.Settings.Image == "" { // its own image may be any other
				sources[""] = true
			}
			continue
		}
		source = all[at]
		needed = append(needed, row.PrepareFlags...)
		hardwareIsUnknown := row.Problem == "" && row.Erase == nil
		if hardwareIsUnknown && mayLackDrivers(source) {
			needed = append(needed, "--for-metal")
		}
		// A copy is made again from its source, so that it stays tied to the presets that name the source.
		at = slices.IndexFunc(all, func(img types.Image) bool { return settings.IsCopyOf(name, img.Name) })
		if at >= 0 {
			source = all[at]
			applied = append(applied, settings.CopyFlags(name)...)
		}
		if settings.IsOutdatedCopy(name, source.Name, source.Digest) {
			needed = append(needed, settings.CopyFlags(name)...)
		}
		sources[source.Name] = true
	}
	if len(settings.AutomaticFlags(needed)) == 0 {
		return source, nil, nil
	}
	if len(sources) > 1 {
		return source, nil, &cli.UsageError{Err: errors.New("--prepare handles one image at a time, but these machines " +
			"use different images or cannot all be installed; select only machines that share an image, or specify --image")}
	}
	flags = slices.Concat(needed, applied)
	isStored := func(flags ...string) bool {
		name := settings.CopyName(source.Name, source.Digest, flags)
		return slices.ContainsFunc(all, func(img types.Image) bool { return img.Name == name })
	}
	if !isStored(flags...) && isStored(append(flags, "--for-metal")...) { // more drivers do no harm
		flags = append(flags, "--for-metal")
	}
	return source, settings.AutomaticFlags(flags), nil
}

func mayLackDrivers(img types.Image) bool {
	if img.Facts == nil || img.Facts.Preparation == nil {
		return false
	}
	return img.Facts.Preparation.NoMetal == "" && !img.Facts.Preparation.ForMetal
}

// rowsOf returns the rows of a review, or one row that stands for the refusal of the whole request.
func rowsOf(review types.Review, failure error) []types.ReviewRow {
	refused, ok := errors.AsType[*client.Error](failure)
	if !ok {
		return review.Machines
	}
	return []types.ReviewRow{{Problem: refused.Detail, PrepareFlags: refused.PrepareFlags, ErrorInfo: refused.ErrorInfo}}
}
