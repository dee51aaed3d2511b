package api

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/site"
)

// A pull request job has neither the secrets nor an admin's token, and nobody reads the log of a job that passed.

// These replace missing secrets in a dry run, so that the rest of the object is still validated.
const (
	placeholderText          = "# not provided"
	placeholderUserData      = "#cloud-config\n{}\n"
	placeholderNetwork       = "version: 2\nethernets:\n  eth0: {dhcp4: true}\n"
	placeholderArgs          = "not-provided"
	placeholderScript        = "#!ipxe\n"
	placeholderURL           = "https://not-provided.invalid/"
	placeholderWebhookSecret = "whsec_AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="
)

// missingSecret returns the placeholder in a dry run, and otherwise refuses the site.
func (p *sitePlan) missingSecret(path string, r *site.Reference, placeholder string) string {
	text := clip(r.String()) + " is missing or empty, and the cluster has no stored value; provide the secret"
	if !p.dryRun || r.File+r.Env == "" {
		p.refuse(path, "%s", text)
		return ""
	}
	p.report.MissingSecrets = append(p.report.MissingSecrets, types.SiteWarning{Path: path, Text: text})
	return placeholder
}

func (p *sitePlan) lacksSecret(path string) bool {
	return slices.ContainsFunc(p.report.MissingSecrets, func(w types.SiteWarning) bool { return w.Path == path })
}

// skipAdminsParts drops what checkAdminsParts would refuse, without comparing it with the cluster.
func (p *sitePlan) skipAdminsParts() {
	p.want.BMCNetworks = nil
	p.want.Webhooks = nil
	for i := range p.want.Machines {
		m := &p.want.Machines[i]
		m.BMC, m.BMCUser, m.BMCPassword = "", "", nil
	}
	p.note("BMC settings and webhooks were not checked")
}

// checkRisks refuses changes with cautions, unless the request allows them or only previews them.
func (p *sitePlan) checkRisks(in *applySiteIn) error {
	if len(p.risks) == 0 {
		return nil
	}
	p.report.RisksHash = fmt.Sprintf("%x", sha256.Sum256([]byte(plain.JSON(p.risks))))
	allowed := in.DryRun || in.AllowRisky || in.RisksHash == p.report.RisksHash
	if allowed && !in.RefuseRisky {
		return nil
	}
	problem := types.NewProblem(http.StatusConflict, "the site configuration was not applied without allow_risky: "+p.risks[0].Message)
	problem.Errors = p.risks[:min(len(p.risks), site.MaxMistakes)]
	return problem
}
