package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/auth"
	"github.com/lpmos/lpmos/ui/site"
)

// maxProfileFile is the largest file of a profile, as large as an image may be: the ISO
// images of installers are files of profiles, too.
const maxProfileFile = 64 << 30

type profileName struct {
	Name string `path:"name" maxLength:"64"`
}

type profileOut struct{ Body types.Profile }

type previewBootIn struct {
	ID        string   `path:"id" maxLength:"256"`
	Profile   string   `query:"profile" maxLength:"64" required:"true"`
	Disk      string   `query:"disk" maxLength:"256"`
	AlsoDisks []string `query:"also_disk,explode" maxItems:"8"`
}

type askBootIn struct {
	ID   string `path:"id" maxLength:"256"`
	Body types.BootRequest
}

func (s *Server) profileRoutes() {
	route(s, http.MethodGet, "/profiles", 200, auth.Viewer, "List boot profiles", s.listProfiles)
	route(s, http.MethodPost, "/profiles", 201, auth.Admin, "Create or replace a boot profile", s.putProfile)
	route(s, http.MethodGet, "/profiles/{name}", 200, auth.Viewer, "Get a boot profile", s.getProfile)
	route(s, http.MethodDelete, "/profiles/{name}", 204, auth.Admin, "Delete a boot profile", s.deleteProfile)
	route(s, http.MethodGet, "/machines/{id}/boot", 200, auth.Holder, "Preview a one-time boot", s.previewBoot)
	route(s, http.MethodPost, "/machines/{id}/boot", 200, auth.Holder, "Boot a machine into a profile once, at its next netboot", s.askBoot)
	route(s, http.MethodDelete, "/machines/{id}/boot", 200, auth.Holder, "Cancel a one-time boot", s.cancelBoot)
	route(s, http.MethodPut, "/machines/{id}/every-boot", 200, auth.Operator, "Set a machine's permanent boot profile", s.setEveryBoot)
	route(s, http.MethodDelete, "/machines/{id}/every-boot", 200, auth.Operator, "Clear a machine's permanent boot profile", s.endEveryBoot)

	op := huma.Operation{
		OperationID: "post-profile-files", Method: http.MethodPost, Path: "/api/v1/profile-files", Tags: []string{"profiles"}, DefaultStatus: 201,
		Summary:     "Upload a file for a boot profile",
		Description: "The body is the raw file. Files that no boot profile uses are deleted automatically.",
		Parameters:  []*huma.Param{{Name: "name", In: "query", Required: true, Schema: &huma.Schema{Type: huma.TypeString}}},
		RequestBody: &huma.RequestBody{Required: true, Content: map[string]*huma.MediaType{
			"application/octet-stream": {Schema: &huma.Schema{Type: huma.TypeString, Format: "binary"}}}},
	}
	upload(s, &op, s.keepFile)
}

// keepFile stores an uploaded file.
func (s *Server) keepFile(w http.ResponseWriter, r *http.Request) (*fleet.ProfileFile, error) {
	name := r.URL.Query().Get("name")
	if err := fleet.CheckFileName(name); err != nil {
		return nil, err
	}
	if r.ContentLength > maxProfileFile {
		return nil, types.NewProblem(http.StatusRequestEntityTooLarge, fmt.Sprintf("file %s is %d bytes; the limit is %d", name, r.ContentLength, maxProfileFile))
	}
	rc := http.NewResponseController(w)
	_ = rc.SetWriteDeadline(time.Time{}) // as for an image, no time limit while data arrives
	digest, size, err := s.cfg.Images.ImportFile(r.Context(), idleReader{r.Body, rc}, ImportOptions{FileBytes: uint64(max(r.ContentLength, 0)), MaxBytes: maxProfileFile})
	if err != nil {
		return nil, importProblem(err)
	}
	if !s.auth.StillValid(auth.CallerOf(r.Context())) {
		err = types.NewProblem(http.StatusUnauthorized, "your session or token is no longer valid; the file was not saved")
		return nil, errors.Join(err, s.release(digest))
	}
	return &fleet.ProfileFile{Name: name, Digest: digest, SizeBytes: size}, nil
}

// profileView is the view of a profile. whole adds the texts, which may contain passwords, and the
// file digests, which let anyone download the files.
func profileView(p *fleet.Profile, whole bool) types.Profile {
	v := types.Profile{Name: p.Name, Kind: p.Kind, Text: p.Text, BuiltIn: p.BuiltIn(), Erases: p.Erases, Kernel: p.Kernel, Initrds: p.Initrds,
		BIOS: p.BIOS, UEFI: p.UEFI, Files: p.Files, Digest: p.Digest, By: p.By, CreatedAt: p.CreatedAt}
	v.Version = fleet.VersionOf(p)
	if whole {
		v.Args, v.Script, v.Answers = p.Args, p.Script, p.Answers
		return v
	}
	for _, f := range []**fleet.ProfileFile{&v.Kernel, &v.BIOS, &v.UEFI} {
		if *f != nil {
			*f = &fleet.ProfileFile{Name: (*f).Name, SizeBytes: (*f).SizeBytes, SignedBy: (*f).SignedBy}
		}
	}
	for _, list := range []*[]fleet.ProfileFile{&v.Initrds, &v.Files} {
		*list = slices.Clone(*list) // do not modify the state
		for i := range *list {
			(*list)[i].Digest = ""
		}
	}
	for _, a := range p.Answers {
		v.Answers = append(v.Answers, fleet.AnswerFile{Name: a.Name})
	}
	return v
}

func (s *Server) listProfiles(context.Context, *nothing) (*struct{ Body types.ProfileList }, error) {
	list := types.ProfileList{Profiles: []types.Profile{}}
	var all []*fleet.Profile
	s.cfg.Cluster.View(func(st *fleet.State) { all = st.Profiles() })
	for _, p := range all {
		list.Profiles = append(list.Profiles, profileView(p, false))
	}
	return &struct{ Body types.ProfileList }{list}, nil
}

func (s *Server) getProfile(ctx context.Context, in *profileName) (*profileOut, error) {
	var p *fleet.Profile
	s.cfg.Cluster.View(func(st *fleet.State) { p = st.Profile(in.Name) })
	if p == nil {
		return nil, types.NewProblem(http.StatusNotFound, "boot profile "+clip(in.Name)+" not found")
	}
	return &profileOut{profileView(p, auth.Operator.Met(auth.CallerOf(ctx)))}, nil
}

func (s *Server) putProfile(ctx context.Context, in *struct{ Body types.ProfileRequest }) (*profileOut, error) {
	b := in.Body
	b.Script = shared.CleanScript(b.Script)
	p := fleet.Profile{Name: b.Name, Kind: b.Kind, Text: b.Text, Kernel: b.Kernel, Initrds: b.Initrds, Args: b.Args, Script: b.Script,
		BIOS: b.BIOS, UEFI: b.UEFI, Files: b.Files, Answers: b.Answers, Erases: b.Erases == nil || *b.Erases, By: who(ctx)}
	signers := func(f *fleet.ProfileFile, matter bool, arch string) { // the caller's claim is ignored
		if f == nil {
			return
		}
		if f.SignedBy = nil; matter {
			f.SignedBy = s.cfg.Images.SignedBy(ctx, f.Digest, f.SizeBytes, arch)
		}
	}
	signers(p.Kernel, true, "")
	signers(p.UEFI, true, "")
	signers(p.BIOS, false, "")
	for i := range p.Initrds {
		signers(&p.Initrds[i], false, "")
	}
	for i := range p.Files {
		signers(&p.Files[i], p.Kind == fleet.ProfileLoader, p.LoaderArch())
	}
	var before []fleet.ProfileFile
	command := fleet.PutProfile{Profile: p}
	result, err := s.proposeChecked(ctx, command, func() (fleet.Body, error) {
		var old *fleet.Profile
		s.cfg.Cluster.View(func(st *fleet.State) { old = st.Profile(b.Name) })
		if old == nil || old.BuiltIn() { // the rule refuses the name of a built-in profile
			return command, nil
		}
		if !b.Replace && !hasPrecondition(ctx) && len(site.Compare(siteProfile(old), siteProfile(&p))) > 0 {
			return nil, types.NewProblem(http.StatusConflict, "boot profile "+old.Name+
				" already exists with different contents; use --replace to overwrite it")
		}
		before = old.AllFiles()
		return command, nil
	})
	if err != nil {
		return nil, err
	}
	put, ok := result.(*fleet.Profile)
	if !ok {
		return nil, fmt.Errorf("failed to create boot profile %s: unexpected result type %T", b.Name, result)
	}
	return &profileOut{profileView(put, true)}, s.releaseFiles(before)
}

func (s *Server) deleteProfile(ctx context.Context, in *profileName) (*nothing, error) {
	var files []fleet.ProfileFile
	s.cfg.Cluster.View(func(st *fleet.State) {
		if p := st.Profile(in.Name); p != nil {
			files = p.AllFiles()
		}
	})
	if _, err := s.proposeIf(ctx, fleet.DeleteProfile{Name: in.Name}); err != nil {
		return nil, err
	}
	return nil, s.releaseFiles(files)
}

// releaseFiles deletes the bytes of files that nothing refers to any more.
func (s *Server) releaseFiles(files []fleet.ProfileFile) error {
	var all error
	for _, f := range files {
		all = errors.Join(all, s.release(f.Digest))
	}
	return all
}

func (s *Server) previewBoot(ctx context.Context, in *previewBootIn) (*struct{ Body types.BootPreview }, error) {
	m, err := s.machine(in.ID)
	if err != nil {
		return nil, err
	}
	if err := s.checkHolderBoot(ctx, m, in.Profile); err != nil {
		return nil, err
	}
	if s.isEmergencyRescue(ctx, in.Profile) {
		return s.previewEmergencyRescue(m)
	}
	p, preview, err := s.bootPlan(in.ID, in.Profile, in.Disk, in.AlsoDisks)
	if err != nil {
		return nil, err
	}
	preview.Start, preview.Second.After = s.bootStart(m, preview.Plan != nil), -1
	if preview.Plan != nil {
		s.reviewBoot(ctx, &preview, m, p)
	}
	if p.Erases {
		consent := fleet.Consent{PlanHash: preview.PlanHash}
		if m.NextBoot != nil {
			consent.FirstApproval = m.NextBoot.FirstApproval
		}
		s.cfg.Cluster.View(func(st *fleet.State) { preview.Second = s.second(ctx, st, 1, &consent) })
	}
	v := types.BootPreview{Profile: profileView(p, false), Preview: preview, RestartAsked: m.NextBoot != nil && m.NextBoot.Restart}
	if p.Erases {
		v.ChosenDisks = p.ChosenDisks(in.AlsoDisks)
	}
	return &struct{ Body types.BootPreview }{v}, nil
}

// reviewBoot adds the review to the preview of a profile that erases.
func (s *Server) reviewBoot(ctx context.Context, preview *types.Preview, m *fleet.Machine, p *fleet.Profile) {
	row := &draftRow{machine: m, profile: p, task: taskOfPreview(*preview, fleet.Spec{})}
	s.cfg.Cluster.View(func(st *fleet.State) {
		row.warnings = view.Warnings("Profile leaves out a setting", unusedSettings(st, m, p)...)
	})
	s.reviewOne(ctx, &batchDraft{rows: []*draftRow{row}}, nil).addTo(preview)
}

// bootPlan returns the plan for booting a profile, or why there is none.
func (s *Server) bootPlan(machine, profile, disk string, alsoDisks []string) (*fleet.Profile, types.Preview, error) {
	var m *fleet.Machine
	var p *fleet.Profile
	var err error
	s.cfg.Cluster.View(func(st *fleet.State) {
		if m, err = findMachine(st, machine); err == nil {
			p, err = st.CheckBoot(m, profile)
		}
	})
	if err != nil {
		return nil, types.Preview{}, err
	}
	if !p.Erases {
		s.cfg.Cluster.View(func(st *fleet.State) { err = st.CheckValues(p, m, nil) })
		return p, types.Preview{}, err
	}
	var plan wire.Plan
	disk = cmp.Or(disk, m.Disk)
	if n := m.NextBoot; n != nil && n.Profile == p.Name && !n.WantsBoot() {
		disk, alsoDisks = n.Disk, n.AlsoDisks // a second person approves what the first has asked for
	}
	s.cfg.Cluster.View(func(st *fleet.State) {
		plan, err = st.ProfilePlan(m, p, disk, alsoDisks...)
		if err == nil {
			err = st.CheckAddressesAreFree(m, s.cfg.Now())
		}
	})
	switch {
	case fleet.ErrorCode(err) == fleet.Invalid:
		return nil, types.Preview{}, err
	case err != nil:
		return p, refusedPreview(err), nil
	}
	v := types.Preview{Plan: view.DisplayPlan(m, &plan), PlanHash: plan.Hash(), Confirm: fleet.Confirm(&plan)}
	s.plans.remember(v.PlanHash, v.Plan)
	return p, v, nil
}

func (s *Server) askBoot(ctx context.Context, in *askBootIn) (*struct{ Body types.Machine }, error) {
	b := in.Body
	if slices.ContainsFunc(append([]string{b.Disk}, b.AlsoDisks...), func(disk string) bool { return !printable(disk, 256) }) {
		return nil, fieldProblem("disk", "disk must be a serial number or WWN")
	}
	m, err := s.machine(in.ID)
	if err != nil {
		return nil, err
	}
	if err := s.checkHolderBoot(ctx, m, b.Profile); err != nil {
		return nil, err
	}
	if s.isEmergencyRescue(ctx, b.Profile) {
		return s.emergencyRescue(ctx, m, b)
	}
	id, firstAskedRestart := m.ID, m.NextBoot != nil && m.NextBoot.Restart
	power, err := s.confirmedPower(b.ShownPower, m, b.Restart || firstAskedRestart)
	if err != nil {
		return nil, err
	}
	cmd := fleet.AskBoot{AlsoDisks: b.AlsoDisks, Power: power, ID: s.cfg.NewID(), MachineID: id, Profile: b.Profile, Digest: b.Digest, Token: s.cfg.NewToken(), Disk: b.Disk, By: who(ctx), Restart: b.Restart}
	var erases bool
	s.cfg.Cluster.View(func(st *fleet.State) {
		if p := st.Profile(b.Profile); p != nil {
			erases = p.Erases
		}
	})
	if erases {
		if err := cmp.Or(requirePlanHash(b.PlanHash), s.judge(m, fleet.Settings{}).refusal); err != nil {
			return nil, err
		}
		cmd.Disk = cmp.Or(b.Disk, m.Disk)
		cmd.Approve = &fleet.Decision{PlanHash: b.PlanHash, Notes: b.Notes, By: who(ctx), ConfirmSerial: b.ConfirmSerial, CheckSerial: true, OverCap: b.OverCap}
	}
	_, err = s.cfg.Cluster.Propose(ctx, cmd)
	if erases && fleet.ErrorCode(err) == fleet.Precondition {
		_, now, _ := s.bootPlan(in.ID, b.Profile, b.Disk, b.AlsoDisks) // if there is no plan, the refusal already says why
		return nil, s.stale(err, b.PlanHash, now.Plan)
	}
	if err != nil {
		return nil, err
	}
	return s.getMachine(ctx, &machineID{ID: id})
}

func (s *Server) cancelBoot(ctx context.Context, in *machineID) (*struct{ Body types.Machine }, error) {
	m, err := s.machine(in.ID)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(s.CheckUse(ctx, m.ID), fleet.CheckHolderCancel(m, actorOf(ctx))); err != nil {
		return nil, err
	}
	if s.cancelEmergencyRescue(ctx, in.ID) {
		return s.getMachine(ctx, in)
	}
	return s.changeMachine(ctx, in.ID, func(id string) fleet.Body {
		return fleet.CancelBoot{MachineID: id, By: who(ctx)}
	})
}
