package api

import (
	"cmp"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/site"
)

// openWebhook returns empty texts if the webhook is nil, or was sealed with a secret that is gone.
func (s *Server) openWebhook(w *fleet.Webhook) (url, secret string) {
	if w == nil || s.cfg.Webhooks == nil {
		return "", ""
	}
	return s.cfg.Webhooks.Open(w.Sealed)
}

// siteWebhook refers to the URL too, because it often holds a token.
func (s *Server) siteWebhook(w *fleet.Webhook) *site.Webhook {
	if w == nil {
		return nil
	}
	const lost = "lost"
	url, secret := s.openWebhook(w)
	return &site.Webhook{Name: w.Name, Events: w.Events,
		URL: secretFile(webhookKind, w.Name+".url", cmp.Or(url, lost)), Secret: secretFile(webhookKind, w.Name+".secret", cmp.Or(secret, lost))}
}

func (p *sitePlan) putWebhooks() {
	for i, want := range p.want.Webhooks {
		path, old := site.Item(webhookKind.key, i), p.before.Webhook(want.Name)
		if len(want.Events) == 0 {
			want.Events = []string{fleet.AllEvents}
		}
		if p.failed(path, fleet.CheckEvents(want.Events)) || !p.putWebhookTarget(path, want, old) {
			continue
		}
		p.failed(path, p.propose(fleet.ChooseEvents{Name: want.Name, Events: want.Events}))
		is := p.trial.state.Webhook(want.Name)
		var cautions []string
		if old != nil && old.Host != is.Host && !p.lacksSecret(path+".url") {
			cautions = append(cautions, "events will be sent to "+is.Host+" instead of "+old.Host)
		}
		noteChange(p, webhookKind, path, want.Name, p.server.siteWebhook(old), p.server.siteWebhook(is), cautions...)
	}
}

// putWebhookTarget stores the URL and the secret unless they are unchanged, and reports whether they are right.
func (p *sitePlan) putWebhookTarget(path string, want site.Webhook, old *fleet.Webhook) bool {
	hooks := p.server.cfg.Webhooks
	if hooks == nil {
		return !p.failed(path, errNoWebhooks())
	}
	mistakes := len(p.mistakes)
	oldURL, oldSecret := p.server.openWebhook(old)
	address, secret := p.secret(path+".url", cmp.Or(want.URL, &site.Reference{}), oldURL, placeholderURL), oldSecret
	if want.Secret != nil {
		secret = strings.TrimSpace(p.secret(path+".secret", want.Secret, oldSecret, placeholderWebhookSecret))
	}
	if len(p.mistakes) > mistakes || address == "" {
		return false
	}
	u, err := webhookURL(strings.TrimSpace(address))
	if p.failed(path, err) {
		return false
	}
	if u.String() == oldURL && secret == oldSecret {
		return true
	}
	if secret == "" {
		_, secret = hooks.Seal(u.String())
		p.warn(path, "webhook "+clip(want.Name)+" gets a generated secret that is never displayed; set secret if the receiver verifies signatures")
	}
	sealed, err := hooks.SealWith(u.String(), secret)
	if err != nil {
		p.refuse(path+".secret", "%v", err)
		return false
	}
	if !p.lacksSecret(path + ".url") {
		if refusal := hooks.Refuses(p.ctx, u); refusal != nil {
			p.warn(path+".url", refusal.Error())
		}
	}
	return !p.failed(path, p.propose(fleet.PutWebhook{Name: want.Name, Host: u.Host, Sealed: sealed, Events: want.Events}))
}

func (p *sitePlan) pruneWebhooks() {
	others := unlisted(p.before.Webhooks(), func(w *fleet.Webhook) string { return w.Name }, p.want.Webhooks, func(w site.Webhook) string { return w.Name })
	p.pruneKind(webhookKind, p.want.Webhooks != nil, others, func(i int) removal {
		was := p.server.siteWebhook(p.before.Webhook(others[i]))
		return removal{cautions: site.Weakenings(was, nil), remove: p.proposing(fleet.DeleteWebhook{Name: was.Name})}
	})
}
