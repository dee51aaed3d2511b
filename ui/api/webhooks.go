package api

import (
	"context"
	"net/http"
	"net/url"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// Webhooks is the part of a node that sends to webhooks.
type Webhooks interface {
	// Seal makes a secret for a URL, and encrypts both for the log.
	Seal(url string) (sealed []byte, secret string)
	// SealWith is Seal with a given secret. Its error does not quote that.
	SealWith(url, secret string) ([]byte, error)
	// Open returns what was sealed, or empty texts if it cannot be opened.
	Open(sealed []byte) (url, secret string)
	// Refuses says why the node would not connect to a URL. It connects to nothing.
	Refuses(ctx context.Context, u *url.URL) error
	// Test sends one request, and returns the status of the answer, or 0 if there was none.
	Test(ctx context.Context, w *fleet.Webhook, by string) (status int, err error)
}

type webhookName struct {
	Name string `path:"name" maxLength:"64"`
}

type putWebhookIn struct {
	Name string `path:"name" maxLength:"64"`
	Body types.WebhookTarget
}

type changeWebhookIn struct {
	Name string `path:"name" maxLength:"64"`
	Body types.WebhookChange
}

type webhookOut struct{ Body types.Webhook }

func (s *Server) webhookRoutes() {
	route(s, http.MethodGet, "/webhooks", 200, auth.Admin, "List webhooks", s.listWebhooks)
	route(s, http.MethodPut, "/webhooks/{name}", 200, auth.Admin, "Add a webhook, or replace its URL and secret", s.putWebhook)
	route(s, http.MethodPatch, "/webhooks/{name}", 200, auth.Admin, "Update a webhook's events without changing its URL or secret", s.changeWebhook)
	route(s, http.MethodDelete, "/webhooks/{name}", 204, auth.Admin, "Delete a webhook", s.deleteWebhook)
	route(s, http.MethodPost, "/webhooks/{name}/test", 200, auth.Admin, "Send a signed test request to a webhook and return the result", s.testWebhook)
	route(s, http.MethodGet, "/webhook-events", 200, auth.Viewer, "List the available webhook events", listWebhookEvents)
}

func webhookView(st *fleet.State, w *fleet.Webhook) types.Webhook {
	v := types.Webhook{Name: w.Name, Host: w.Host, Missed: w.Missed, Problem: w.Problem, Events: w.Events}
	v.Version = fleet.VersionOf(w)
	choice := w.Choice()
	for _, c := range st.ChangesAfter(w.Delivered) {
		if choice.Wants(c) {
			v.Waiting++
		}
	}
	return v
}

func (s *Server) listWebhooks(context.Context, *nothing) (*struct{ Body types.WebhookList }, error) {
	list := types.WebhookList{Webhooks: []types.Webhook{}}
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, w := range st.Webhooks() {
			list.Webhooks = append(list.Webhooks, webhookView(st, w))
		}
	})
	return &struct{ Body types.WebhookList }{list}, nil
}

func listWebhookEvents(context.Context, *nothing) (*struct{ Body types.WebhookEvents }, error) {
	return &struct{ Body types.WebhookEvents }{types.WebhookEvents{Groups: fleet.EventGroups(), Types: fleet.ChangeTypes(), AuditKinds: audit.Kinds()}}, nil
}

func (s *Server) putWebhook(ctx context.Context, in *putWebhookIn) (*webhookOut, error) {
	u, err := webhookURL(in.Body.URL)
	if err != nil {
		return nil, err
	}
	if s.cfg.Webhooks == nil {
		return nil, errNoWebhooks()
	}
	if in.Body.Events != nil {
		if err := fleet.CheckEvents(in.Body.Events); err != nil {
			return nil, err
		}
	}
	sealed, secret := s.cfg.Webhooks.Seal(u.String())
	mayReplace := in.Body.Replace || hasPrecondition(ctx)
	if !mayReplace {
		ctx = withVersion(ctx, fleet.VersionAbsent)
	}
	_, err = s.proposeIf(ctx, fleet.PutWebhook{Name: in.Name, Host: u.Host, Sealed: sealed, Events: in.Body.Events})
	if !mayReplace && fleet.IsVersionConflict(err) {
		return nil, types.NewProblem(http.StatusConflict, "webhook "+in.Name+" already exists; "+
			"choose another name, or use --replace to change its URL and generate a new secret")
	}
	if err != nil {
		return nil, err
	}
	put := types.Webhook{Name: in.Name, Host: u.Host, Secret: secret}
	if stored, err := s.webhook(in.Name); err == nil {
		put.Events, put.Version = stored.Events, fleet.VersionOf(stored)
	}
	// It is stored all the same: the node's configuration may be changed next.
	if refusal := s.cfg.Webhooks.Refuses(ctx, u); refusal != nil {
		put.Problem = refusal.Error()
	}
	return &webhookOut{put}, nil
}

func webhookURL(text string) (*url.URL, error) {
	const maxURL = 2000
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" || len(text) > maxURL {
		return nil, fieldProblem("url", "invalid URL; use the format https://HOST/PATH")
	}
	return u, nil
}

func (s *Server) changeWebhook(ctx context.Context, in *changeWebhookIn) (*webhookOut, error) {
	if err := fleet.CheckEvents(in.Body.Events); err != nil {
		return nil, err
	}
	if _, err := s.proposeIf(ctx, fleet.ChooseEvents{Name: in.Name, Events: in.Body.Events}); err != nil {
		return nil, err
	}
	w, err := s.webhook(in.Name)
	if err != nil {
		return nil, err
	}
	var out webhookOut
	s.cfg.Cluster.View(func(st *fleet.State) { out.Body = webhookView(st, w) })
	return &out, nil
}

func (s *Server) testWebhook(ctx context.Context, in *webhookName) (*struct{ Body types.WebhookTest }, error) {
	if s.cfg.Webhooks == nil {
		return nil, errNoWebhooks()
	}
	w, err := s.webhook(in.Name)
	if err != nil {
		return nil, err
	}
	status, err := s.cfg.Webhooks.Test(ctx, w, who(ctx))
	result := types.WebhookTest{Delivered: err == nil, Host: w.Host, Node: s.cfg.Name, Status: status}
	if err != nil {
		result.Problem = err.Error()
	}
	return &struct{ Body types.WebhookTest }{result}, nil
}

func (s *Server) deleteWebhook(ctx context.Context, in *webhookName) (*nothing, error) {
	_, err := s.proposeIf(ctx, fleet.DeleteWebhook{Name: in.Name})
	return nil, err
}

func (s *Server) webhook(name string) (*fleet.Webhook, error) {
	var w *fleet.Webhook
	s.cfg.Cluster.View(func(st *fleet.State) { w = st.Webhook(name) })
	if w == nil {
		return nil, types.NewProblem(http.StatusNotFound, "webhook "+clip(name)+" not found")
	}
	return w, nil
}

func errNoWebhooks() error {
	return types.NewProblem(http.StatusNotFound, "webhooks are not available on this node")
}
