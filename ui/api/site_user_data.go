package api

import (
	"cmp"
	"errors"
	"path"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/textfile"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/cloudinit"
	"github.com/lpmos/lpmos/ui/site"
)

// userDataOf returns the user data that a preset declares. field is the path of its user_data_from.
func (p *sitePlan) userDataOf(field string, want site.Preset, stored string) string {
	parts := want.UserDataParts
	switch {
	case want.UserDataFrom == nil && len(parts) == 0:
		return want.UserData
	case want.UserData != "":
		p.refuse(field, "specify either user_data or user_data_from, not both")
	case want.UserDataFrom != nil && len(parts) > 0:
		p.refuse(field, "specify either user_data_from or user_data_parts, not both")
	}
	if len(parts) < 2 {
		return p.secret(field, userDataSource(want, 0), stored, placeholderUserData)
	}
	if !slices.ContainsFunc(parts, func(r site.Reference) bool { return r.Value != "" }) {
		var kept string
		for i := range parts {
			kept = p.secret(field, &parts[i], stored, placeholderUserData)
		}
		return kept
	}
	return cmp.Or(p.combineUserData(field, parts), stored, placeholderUserData)
}

// combineUserData returns "" if it cannot.
func (p *sitePlan) combineUserData(field string, parts []site.Reference) string {
	var files []cloudinit.File
	listed := map[site.Reference]bool{}
	for i, r := range parts {
		source := site.Reference{File: path.Clean(r.File), Env: r.Env}
		missing := clip(r.String()) + " is missing or empty; provide it, since the user data is made from all items of the list"
		switch {
		case listed[source]:
			p.refuse(site.Item(field, i), "%s is listed twice; remove one", clip(r.String()))
		case r.Value == "" && p.partial: // a preview by someone who has no secrets
			p.report.MissingSecrets = append(p.report.MissingSecrets, types.SiteWarning{Path: field, Text: missing})
		case r.Value == "":
			p.refuse(site.Item(field, i), "%s", missing)
		case textfile.EncryptedWith([]byte(r.Value)) == "": // or it is already refused
			files = append(files, cloudinit.File{Name: r.File + r.Env, Text: textfile.Clean(r.Value)})
		}
		listed[source] = true
	}
	if len(files) < len(parts) {
		return ""
	}
	userData, err := cloudinit.Combine(files)
	if conflict, isConflict := errors.AsType[*cloudinit.Conflict](err); isConflict {
		p.refuse(field, "%s", conflict.WithoutQuotes())
	} else if err != nil {
		p.refuse(field, "%v", err)
	}
	return userData
}

// userDataSource returns the reference for a part of a preset's user data, or for all of it if part is 0. It returns nil
// for inline text.
func userDataSource(preset site.Preset, part int) *site.Reference {
	parts := preset.UserDataParts
	switch {
	case len(parts) == 0:
		return preset.UserDataFrom
	case len(parts) == 1:
		return &parts[0]
	case part >= 1 && part <= len(parts):
		return &parts[part-1]
	}
	var names []string
	for _, r := range parts {
		names = append(names, r.File+r.Env)
	}
	return &site.Reference{File: strings.Join(names, " or ")}
}
