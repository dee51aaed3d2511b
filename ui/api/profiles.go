package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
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
	v.Arch = p.Arch
	v.Reports = p.Erases && p.AsRead(nil).Reports()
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
	var presets []string
	s.cfg.Cluster.View(func(st *fleet.State) {
		p = st.Profile(in.Name)
		presets = presetsWithProfile(st, in.Name)
	})
	if p == nil {
		return nil, types.NewProblem(http.StatusNotFound, "boot profile "+clip(in.Name)+" not found")
	}
	v := profileView(p, auth.Operator.Met(auth.CallerOf(ctx)))
	v.Presets = presets
	return &profileOut{v}, nil
}

func presetsWithProfile(st *fleet.State, profile string) (names []string) {
	for _, preset := range st.Presets() {
		if preset.Profile == profile {
			names = append(names, preset.Name)
		}
	}
	return names
}

func (s *Server) putProfile(ctx context.Context, in *struct{ Body types.ProfileRequest }) (*profileOut, error) {
	b := in.Body
	b.Script = shared.CleanScript(b.Script)
	p := fleet.Profile{Name: b.Name, Kind: b.Kind, Text: b.Text, Kernel: b.Kernel, Initrds: b.Initrds, Args: b.Args, Script: b.Script,
		BIOS: b.BIOS, UEFI: b.UEFI, Files: b.Files, Answers: b.Answers, Erases: b.Erases == nil || *b.Erases, By: who(ctx)}
	if err := fleet.CheckFormats(&p); err != nil {
		return nil, err
	}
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
	if program := p.Program(); program != nil {
		p.Arch = s.cfg.Images.ArchOf(ctx, *program)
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
	v := profileView(put, true)
	v.Warnings = unreadAnswerWarnings(put)
	return &profileOut{v}, s.releaseFiles(before)
}

func unreadAnswerWarnings(p *fleet.Profile) (warnings []string) {
	read := p.AsRead(nil).Answers
	for _, a := range p.Answers {
		if !slices.ContainsFunc(read, func(other fleet.AnswerFile) bool { return other.Name == a.Name }) {
			warnings = append(warnings, "answer file "+a.Name+" has no effect, because nothing refers to it; its URL is {{answers}}"+a.Name)
		}
	}
	return warnings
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
