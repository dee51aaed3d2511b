package api

import (
	"context"
	"net/http"
	"net/url"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/auth"
)

// Webhook is a URL that is sent every change.
type Webhook struct {
	Name    string `json:"name"`
	Host    string `json:"host" doc:"The rest of the URL is not shown, because it may hold a token"`
	Waiting int    `json:"waiting" doc:"Changes that it has yet to receive"`
	Missed  uint64 `json:"missed" doc:"Changes that were dropped because too many were waiting"`
	Problem string `json:"problem,omitempty" doc:"Why the last delivery failed"`
	Secret  string `json:"secret,omitempty" doc:"Verifies the signatures; shown only when the webhook is set"`
}

// WebhookList is the answer to GET /webhooks.
type WebhookList struct {
	Webhooks []Webhook `json:"webhooks"`
}

// WebhookTarget is the body of PUT /webhooks/{name}.
type WebhookTarget struct {
	URL string `json:"url" maxLength:"2000"`
}

type webhookName struct {
	Name string `path:"name" maxLength:"64"`
}

type putWebhookIn struct {
	Name string `path:"name" maxLength:"64"`
	Body WebhookTarget
}

func (s *Server) webhookRoutes() {
	route(s, http.MethodGet, "/webhooks", 200, auth.Admin, "List webhooks", s.listWebhooks)
	route(s, http.MethodPut, "/webhooks/{name}", 200, auth.Admin, "Add a webhook, or replace its URL and secret", s.putWebhook)
	route(s, http.MethodDelete, "/webhooks/{name}", 204, auth.Admin, "Delete a webhook", s.deleteWebhook)
}

func (s *Server) listWebhooks(context.Context, *nothing) (*struct{ Body WebhookList }, error) {
	list := WebhookList{Webhooks: []Webhook{}}
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, w := range st.Webhooks() {
			list.Webhooks = append(list.Webhooks, Webhook{Name: w.Name, Host: w.Host, Waiting: len(st.ChangesAfter(w.Delivered)), Missed: w.Missed, Problem: w.Problem})
		}
	})
	return &struct{ Body WebhookList }{list}, nil
}

func (s *Server) putWebhook(ctx context.Context, in *putWebhookIn) (*struct{ Body Webhook }, error) {
	u, err := url.Parse(in.Body.URL)
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, fieldProblem("url", "write the URL as https://HOST/PATH")
	}
	if s.cfg.SealWebhook == nil {
		return nil, NewProblem(http.StatusNotFound, "this node sends no webhooks")
	}
	sealed, secret := s.cfg.SealWebhook(u.String())
	if _, err := s.cfg.Cluster.Propose(ctx, fleet.PutWebhook{Name: in.Name, Host: u.Host, Sealed: sealed}); err != nil {
		return nil, err
	}
	return &struct{ Body Webhook }{Webhook{Name: in.Name, Host: u.Host, Secret: secret}}, nil
}

func (s *Server) deleteWebhook(ctx context.Context, in *webhookName) (*nothing, error) {
	_, err := s.cfg.Cluster.Propose(ctx, fleet.DeleteWebhook{Name: in.Name})
	return nil, err
}
