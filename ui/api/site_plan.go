package api

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/textfile"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
	"github.com/lpmos/lpmos/ui/site"
)

// sitePlan works out what applying a site does, by doing it on trial.
type sitePlan struct {
	ctx   context.Context
	want  *site.Site
	prune bool

	dryRun, partial bool

	rehearsal
	needs map[string]auth.Need // by route

	networkNodes *networkNodes // nil until a network changes

	report      types.SiteReport
	mistakes    []types.FieldError
	risks       []types.FieldError // the cautions of the changes
	forbidden   bool               // one of the mistakes is that the caller may not do something
	keptSecrets []string           // the references that were not at hand
}

// siteKind is a kind of object. Whoever may use its routes may change it through a site.
type siteKind struct{ name, key, putRoute, deleteRoute string }

var (
	policyKind      = siteKind{"policy", "policy", "PUT /policy", ""}
	imageKind       = siteKind{"image", "images", "POST /images", "DELETE /images/{name}"}
	presetKind      = siteKind{"preset", "presets", "PUT /presets/{name}", "DELETE /presets/{name}"}
	profileKind     = siteKind{"profile", "profiles", "POST /profiles", "DELETE /profiles/{name}"}
	expectationKind = siteKind{"expectation", "expectations", "PUT /expectations/{name}", "DELETE /expectations/{name}"}
	poolKind        = siteKind{"pool", "pools", "PUT /pools/{name}", "DELETE /pools/{name}"}
	networkKind     = siteKind{"network", "networks", "PATCH /networks/{address}/{bits}", "DELETE /networks/{address}/{bits}"}
	bmcNetworkKind  = siteKind{"bmc_network", "bmc_networks", "PUT /bmc-networks", "DELETE /bmc-networks"}
	webhookKind     = siteKind{"webhook", "webhooks", "PUT /webhooks/{name}", "DELETE /webhooks/{name}"}
	machineKind     = siteKind{"machine", "machines", "PUT /machines/{id}", "DELETE /machines/{id}"}
)

func (s *Server) newSitePlan(ctx context.Context, before *fleet.State, want *site.Site, in *applySiteIn) *sitePlan {
	return &sitePlan{ctx: ctx, rehearsal: s.rehearse(before), want: want, prune: in.Prune, dryRun: in.DryRun, partial: in.Partial,
		needs: s.Routes(), report: types.SiteReport{Changes: []types.SiteChange{}}}
}

// make tries each kind after those that it can name. Webhooks come late, so that a new one is not sent
// the whole site.
func (p *sitePlan) make() error {
	for _, twice := range p.want.DeclaredTwice() {
		p.refuse(twice.Path, "%s is declared twice; the first declaration is at %s", twice.What, twice.FirstPath)
	}
	for _, text := range p.want.StillEncrypted() {
		p.refuse(text.Path, "%s", text.Message)
	}
	if len(p.want.Machines) > fleet.MaxMachines {
		p.refuse(machineKind.key, "%s", site.TooManyMachines(len(p.want.Machines)))
	}
	if p.partial {
		p.skipAdminsParts()
	}
	p.checkAdminsParts()
	if len(p.mistakes) > 0 {
		return p.refusal()
	}
	p.putImages()
	p.putProfiles()
	p.putPresets()
	p.putBMCNetworks()
	p.emptyPools()
	p.putMachines()
	p.pruneNetworks() // first, since a new network may overlap the one that it replaces
	p.putNetworks()
	p.putPools()
	p.putExpectations()
	p.putPolicy()
	p.putWebhooks()

	p.pruneExpectations()
	p.prunePresets()
	p.pruneProfiles()
	p.pruneImages()
	if p.isAdmin() {
		p.pruneBMCNetworks()
		p.pruneWebhooks()
	}
	p.checkPower()
	if len(p.mistakes) > 0 {
		return p.refusal()
	}
	if len(p.keptSecrets) > 0 {
		p.note("these secrets were not provided and remain unchanged: %s", someOf(p.keptSecrets))
	}
	p.noteInterruption()
	p.report.Drifted = drifted(p.trial.state)
	return nil
}

func (p *sitePlan) isAdmin() bool { return auth.Admin.Met(auth.CallerOf(p.ctx)) }

// checkAdminsParts refuses what only admins may see, even if it is unchanged: a dry run would tell
// whether a password was guessed.
func (p *sitePlan) checkAdminsParts() {
	if p.isAdmin() {
		return
	}
	if len(p.want.BMCNetworks) > 0 || p.want.BMCNetworks != nil && p.prune {
		p.forbid(bmcNetworkKind.key, "configure BMC networks")
	}
	if len(p.want.Webhooks) > 0 || p.want.Webhooks != nil && p.prune {
		p.forbid(webhookKind.key, "configure webhooks")
	}
	for i, m := range p.want.Machines {
		if m.BMC != "" || m.BMCUser != "" || m.BMCPassword != nil {
			p.forbid(site.Item(machineKind.key, i)+".bmc", "configure a machine's BMC")
		}
	}
}

func (p *sitePlan) refuse(path, format string, args ...any) {
	p.noteMistake(types.FieldError{Location: "body." + path, Message: fmt.Sprintf(format, args...)})
}

func (p *sitePlan) noteMistake(mistake types.FieldError) {
	if len(p.mistakes) < site.MaxMistakes {
		p.mistakes = append(p.mistakes, mistake)
	}
}

func (p *sitePlan) forbid(path, what string) {
	p.forbidden = true
	p.refuse(path, "only an admin can %s", what)
}

// failed notes a refusal of a handler or a rule at the field that it names, and reports whether there is one.
func (p *sitePlan) failed(path string, err error) bool {
	if err == nil {
		return false
	}
	problem := p.server.problem(err)
	mistake := types.FieldError{Location: "body." + path, Message: problem.Detail}
	if len(problem.Errors) > 0 {
		mistake.Location += strings.TrimPrefix(problem.Errors[0].Location, "body")
		mistake.Line = problem.Errors[0].Line
	}
	p.forbidden = p.forbidden || problem.Status == http.StatusForbidden
	p.noteMistake(mistake)
	return true
}

func (p *sitePlan) propose(body fleet.Body) error {
	_, err := p.trial.Propose(p.ctx, body)
	return err
}

func (p *sitePlan) refusal() *types.Problem {
	for _, secret := range p.report.MissingSecrets { // an apply starts with a dry run, and lists all obstacles at once
		p.refuse(secret.Path, "%s", secret.Text)
	}
	status, first := http.StatusBadRequest, p.mistakes[0]
	if p.forbidden {
		status = http.StatusForbidden
	}
	problem := types.NewProblem(status, "the site configuration was not applied: "+strings.TrimPrefix(first.Location, "body.")+": "+first.Message)
	problem.Errors = p.mistakes
	return problem
}

func (p *sitePlan) warn(path string, texts ...string) {
	for _, text := range texts {
		p.report.Warnings = append(p.report.Warnings, types.SiteWarning{Path: path, Text: text})
	}
}

func (p *sitePlan) note(format string, args ...any) {
	p.report.Notes = append(p.report.Notes, fmt.Sprintf(format, args...))
}

// noteChange reports how an object has changed, if it has. was is nil for a new one. The cautions are those
// that the object alone does not tell.
func noteChange[T site.Object[T]](p *sitePlan, kind siteKind, path, name string, was, is *T, cautions ...string) {
	if was != nil {
		cautions = append(site.Weakenings(was, is), cautions...)
	}
	noteCautionedChange(p, kind, path, name, was, is, cautions)
}

// noteCautionedChange is noteChange with the whole list of cautions.
func noteCautionedChange[T site.Object[T]](p *sitePlan, kind siteKind, path, name string, was, is *T, cautions []string) {
	change := types.SiteChange{Kind: kind.name, Name: name, Action: shared.SiteAdd, Cautions: cautions}
	if was != nil {
		change.Action, change.Fields = shared.SiteEdit, site.Compare(was, is)
		if len(change.Fields) == 0 {
			return
		}
	}
	p.add(change, path, kind.putRoute)
}

func (p *sitePlan) add(change types.SiteChange, path, route string) {
	what := strings.TrimSpace(change.Action + " " + change.Kind + " " + change.Name)
	if !p.mayUse(route) {
		p.forbid(path, what)
	}
	for _, caution := range change.Cautions {
		p.risks = append(p.risks, types.FieldError{Location: "body." + path, Message: "it is risky to " + what + ": " + caution})
	}
	p.report.Changes = append(p.report.Changes, change)
}

func (p *sitePlan) mayUse(route string) bool {
	if p.partial {
		return true // it is a dry run of what an admin will apply
	}
	need, exists := p.needs[strings.Replace(route, " ", " /api/v1", 1)]
	return exists && need.Met(auth.CallerOf(p.ctx))
}

// unlisted returns the names of the cluster's objects that the site does not have.
func unlisted[Stored, Listed any](stored []Stored, storedName func(Stored) string, listed []Listed, listedName func(Listed) string) (names []string) {
	for _, one := range stored {
		name := storedName(one)
		if !slices.ContainsFunc(listed, func(l Listed) bool { return listedName(l) == name }) {
			names = append(names, name)
		}
	}
	return names
}

func someOf(names []string) string {
	const most = 5
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}

// secret returns the value of a reference, or else the one that the cluster has, which may be empty.
// If there is neither, a dry run continues with the placeholder.
func (p *sitePlan) secret(path string, r *site.Reference, stored, placeholder string) string {
	switch {
	case r.Value != "" && r.Value == textfile.Clean(stored): // reading an exported file has changed its line ends
	case r.Value != "":
		return r.Value
	case stored == "":
		return p.missingSecret(path, r, placeholder)
	default:
		p.keptSecrets = append(p.keptSecrets, clip(r.File+r.Env))
	}
	return stored
}

// password returns what to store for a BMC's password: the stored bytes unless it has changed.
func (p *sitePlan) password(path string, r *site.Reference, stored people.Secret) people.Secret {
	const maxPassword = 256
	bmcs := p.server.cfg.BMCs
	switch {
	case r == nil:
		return ""
	case r.Value == "":
		return people.Secret(p.secret(path, r, string(stored), placeholderText))
	case len(r.Value) > maxPassword || strings.ContainsAny(r.Value, "\r\n"):
		p.refuse(path, "%s must contain only the password, as a single line of at most %d bytes", clip(r.String()), maxPassword)
	case bmcs == nil:
		p.refuse(path, "BMC control is not available on this node")
	case !bmcs.Matches(stored, r.Value):
		return bmcs.Seal(r.Value)
	}
	return stored
}
