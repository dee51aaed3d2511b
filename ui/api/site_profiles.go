package api

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/site"
)

// siteProfile names each file as lpmos export --dir writes it.
func siteProfile(p *fleet.Profile) *site.Profile {
	if p == nil {
		return nil
	}
	file := func(f *fleet.ProfileFile) *site.File {
		if f == nil {
			return nil
		}
		return &site.File{File: path.Join(site.FilesFolder, profileKind.key, p.Name, f.Name), Digest: f.Digest}
	}
	out := &site.Profile{Name: p.Name, Kind: string(p.Kind), Text: p.Text, Args: p.Args, Script: p.Script,
		Kernel: file(p.Kernel), BIOS: file(p.BIOS), UEFI: file(p.UEFI)}
	if !p.Erases {
		out.Erases = new(false)
	}
	for _, f := range p.Initrds {
		out.Initrds = append(out.Initrds, *file(&f))
	}
	for _, f := range p.Files {
		out.Files = append(out.Files, *file(&f))
	}
	for _, a := range p.Answers {
		out.Answers = append(out.Answers, site.Answer{Name: a.Name, Text: a.Text})
	}
	return out
}

func (p *sitePlan) putProfiles() {
	sizes := map[string]uint64{} // of the files that the cluster has, by digest
	for _, profile := range p.before.MadeProfiles() {
		for _, f := range profile.AllFiles() {
			sizes[f.Digest] = f.SizeBytes
		}
	}
	for i := range p.want.Profiles {
		path, want := site.Item(profileKind.key, i), &p.want.Profiles[i]
		mistakes := len(p.mistakes)
		for _, f := range want.AllFiles() {
			p.findFile(path+"."+f.Path, f.File, sizes)
		}
		profile := p.profileOf(path, want)
		if len(p.mistakes) == mistakes {
			p.putProfile(path, profile)
		}
		findTemplateLines(p.mistakes[mistakes:])
		p.withholdMistakes(path+".args", want.ArgsFrom, mistakes)
		p.withholdMistakes(path+".script", want.ScriptFrom, mistakes)
		for _, a := range want.Answers {
			p.withholdMistakes(path+".answers."+a.Name, a.TextFrom, mistakes)
		}
	}
}

// findFile gives a file its size if the cluster has it, and otherwise asks for it.
func (p *sitePlan) findFile(path string, f *site.File, sizes map[string]uint64) {
	f.Digest = strings.ToLower(f.Digest)
	switch {
	case sizes[f.Digest] > 0:
		f.SizeBytes = cmp.Or(f.SizeBytes, sizes[f.Digest])
	case f.SizeBytes == 0:
		p.refuse(path, "file %.200q not found locally or in the cluster; use lpmos export --dir to copy it from a cluster that has it", f.File)
	case !f.Uploaded:
		p.trial.awaited[f.Digest] = true
		p.report.Needs = append(p.report.Needs, types.SiteNeed{Path: path, File: f.File})
	}
}

func (p *sitePlan) profileOf(path string, want *site.Profile) fleet.Profile {
	file := func(f *site.File) *fleet.ProfileFile {
		if f == nil {
			return nil
		}
		return &fleet.ProfileFile{Name: f.StoredName(), Digest: f.Digest, SizeBytes: f.SizeBytes}
	}
	stored := cmp.Or(p.before.Profile(want.Name), &fleet.Profile{})
	args := p.textOf(path, "args", want.Args, want.ArgsFrom, stored.Args, placeholderArgs)
	script := p.textOf(path, "script", want.Script, want.ScriptFrom, stored.Script, placeholderScript)
	if want.ArgsFrom != nil && args == strings.TrimRight(stored.Args, "\r\n") { // reading the file has trimmed it
		args = stored.Args
	}
	out := fleet.Profile{Name: want.Name, Kind: fleet.ProfileKind(want.Kind), Text: want.Text, Args: args, Script: shared.CleanScript(script),
		Kernel: file(want.Kernel), BIOS: file(want.BIOS), UEFI: file(want.UEFI), Erases: want.Erases == nil || *want.Erases}
	for _, f := range want.Initrds {
		out.Initrds = append(out.Initrds, *file(&f))
	}
	for _, f := range want.Files {
		out.Files = append(out.Files, *file(&f))
	}
	for i, a := range want.Answers {
		storedText := ""
		if j := slices.IndexFunc(stored.Answers, func(old fleet.AnswerFile) bool { return old.Name == a.Name }); j >= 0 {
			storedText = stored.Answers[j].Text
		}
		text := p.textOf(path+"."+site.Item("answers", i), "text", a.Text, a.TextFrom, storedText, placeholderText)
		out.Answers = append(out.Answers, fleet.AnswerFile{Name: a.Name, Text: text})
	}
	return out
}

func (p *sitePlan) putProfile(path string, want fleet.Profile) {
	old := p.before.Profile(want.Name)
	was, is := siteProfile(old), siteProfile(&want)
	if old != nil && len(site.Compare(was, is)) == 0 {
		return
	}
	_, err := p.server.putProfile(p.ctx, &struct{ Body types.ProfileRequest }{types.ProfileRequest{Name: want.Name, Kind: want.Kind, Text: want.Text,
		Kernel: want.Kernel, Initrds: want.Initrds, Args: want.Args, Script: want.Script, BIOS: want.BIOS, UEFI: want.UEFI,
		Files: want.Files, Answers: want.Answers, Erases: &want.Erases, Replace: true}})
	if p.failed(path, err) {
		return
	}
	noteChange(p, profileKind, path, want.Name, was, is)
}

func (p *sitePlan) pruneProfiles() {
	others := unlisted(p.before.MadeProfiles(), func(one *fleet.Profile) string { return one.Name }, p.want.Profiles, func(one site.Profile) string { return one.Name })
	p.pruneKind(profileKind, p.want.Profiles != nil, others, func(i int) removal {
		return removal{inUse: p.useOfProfile(others[i]), remove: func() error { // its rule refuses a profile that an open task or a pending boot needs
			_, err := p.server.deleteProfile(p.ctx, &profileName{others[i]})
			return err
		}}
	})
}
