package api

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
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

// Webhook is a URL that is sent changes.
type Webhook struct {
	Name    string   `json:"name"`
	Host    string   `json:"host" doc:"The rest of the URL is not shown, because it may hold a token"`
	Waiting int      `json:"waiting" doc:"Changes that it has yet to receive"`
	Missed  uint64   `json:"missed" doc:"Changes that were dropped because too many were waiting, whether they were chosen or not"`
	Problem string   `json:"problem,omitempty" doc:"Why the last delivery failed. In the answer to a PUT, why this node will refuse to deliver"`
	Secret  string   `json:"secret,omitempty" doc:"Verifies the signatures; shown only when the webhook is set"`
	Events  []string `json:"events,omitempty" doc:"What it is sent; absent if it is sent everything"`
}

// WebhookList is the answer to GET /webhooks.
type WebhookList struct {
	Webhooks []Webhook `json:"webhooks"`
}

// WebhookTarget is the body of PUT /webhooks/{name}.
type WebhookTarget struct {
	URL    string   `json:"url" maxLength:"2000"`
	Events []string `json:"events,omitempty" doc:"As in PATCH. Without it a new webhook is sent everything, and one that exists keeps its choice"`
}

// WebhookChange is the body of PATCH /webhooks/{name}.
type WebhookChange struct {
	Events []string `json:"events" doc:"1 to 64 of: a group or a type from GET /webhook-events, or audit:KIND; SUBJECT.* stands for all types or kinds of a subject. Or the one word all"`
}

// WebhookEvents is what a webhook can choose from.
type WebhookEvents struct {
	Groups     []fleet.EventGroup `json:"groups"`
	Types      []string           `json:"types"`
	AuditKinds []string           `json:"audit_kinds" doc:"Each is chosen as audit:KIND"`
}

// WebhookTest is what came of a test. It never holds the body of the receiver's answer.
type WebhookTest struct {
	Delivered bool   `json:"delivered"`
	Host      string `json:"host"`
	Node      string `json:"node" doc:"The node that sent the test. Changes are sent by the leader"`
	Status    int    `json:"status,omitempty" doc:"Of the receiver's answer, if there was one"`
	Problem   string `json:"problem,omitempty"`
}

type webhookName struct {
	Name string `path:"name" maxLength:"64"`
}

type putWebhookIn struct {
	Name string `path:"name" maxLength:"64"`
	Body WebhookTarget
}

type changeWebhookIn struct {
	Name string `path:"name" maxLength:"64"`
	Body WebhookChange
}

type webhookOut struct{ Body Webhook }

func (s *Server) webhookRoutes() {
	route(s, http.MethodGet, "/webhooks", 200, auth.Admin, "List webhooks", s.listWebhooks)
	route(s, http.MethodPut, "/webhooks/{name}", 200, auth.Admin, "Add a webhook, or replace its URL and secret", s.putWebhook)
	route(s, http.MethodPatch, "/webhooks/{name}", 200, auth.Admin, "Choose a webhook's events; its URL and secret stay", s.changeWebhook)
	route(s, http.MethodDelete, "/webhooks/{name}", 204, auth.Admin, "Delete a webhook", s.deleteWebhook)
	route(s, http.MethodPost, "/webhooks/{name}/test", 200, auth.Admin, "Send a webhook one signed request, and tell what came of it", s.testWebhook)
	route(s, http.MethodGet, "/webhook-events", 200, auth.Viewer, "List the events that a webhook can choose", listWebhookEvents)
}

func webhookView(st *fleet.State, w *fleet.Webhook) Webhook {
	v := Webhook{Name: w.Name, Host: w.Host, Missed: w.Missed, Problem: w.Problem, Events: w.Events}
	choice := w.Choice()
	for _, c := range st.ChangesAfter(w.Delivered) {
		if choice.Wants(c) {
			v.Waiting++
		}
	}
	return v
}

func (s *Server) listWebhooks(context.Context, *nothing) (*struct{ Body WebhookList }, error) {
	list := WebhookList{Webhooks: []Webhook{}}
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, w := range st.Webhooks() {
			list.Webhooks = append(list.Webhooks, webhookView(st, w))
		}
	})
	return &struct{ Body WebhookList }{list}, nil
}

func listWebhookEvents(context.Context, *nothing) (*struct{ Body WebhookEvents }, error) {
	return &struct{ Body WebhookEvents }{WebhookEvents{fleet.EventGroups(), fleet.ChangeTypes(), audit.Kinds()}}, nil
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
		if err := s.checkEvents(in.Body.Events); err != nil {
			return nil, err
		}
	}
	sealed, secret := s.cfg.Webhooks.Seal(u.String())
	if _, err := s.cfg.Cluster.Propose(ctx, fleet.PutWebhook{Name: in.Name, Host: u.Host, Sealed: sealed, Events: in.Body.Events}); err != nil {
		return nil, err
	}
	put := Webhook{Name: in.Name, Host: u.Host, Secret: secret}
	if stored, err := s.webhook(in.Name); err == nil {
		put.Events = stored.Events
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
		return nil, fieldProblem("url", "write the URL as https://HOST/PATH")
	}
	return u, nil
}

func (s *Server) checkEvents(events []string) error {
	if slices.Equal(events, []string{fleet.AllEvents}) {
		return nil // as on older nodes
	}
	return cmp.Or(fleet.CheckEvents(events), s.checkLevel("choose a webhook's events"))
}

func (s *Server) changeWebhook(ctx context.Context, in *changeWebhookIn) (*webhookOut, error) {
	if err := cmp.Or(fleet.CheckEvents(in.Body.Events), s.checkLevel("choose a webhook's events")); err != nil {
		return nil, err
	}
	if _, err := s.cfg.Cluster.Propose(ctx, fleet.ChooseEvents{Name: in.Name, Events: in.Body.Events}); err != nil {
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

func (s *Server) testWebhook(ctx context.Context, in *webhookName) (*struct{ Body WebhookTest }, error) {
	if s.cfg.Webhooks == nil {
		return nil, errNoWebhooks()
	}
	w, err := s.webhook(in.Name)
	if err != nil {
		return nil, err
	}
	status, err := s.cfg.Webhooks.Test(ctx, w, who(ctx))
	result := WebhookTest{Delivered: err == nil, Host: w.Host, Node: s.cfg.Name, Status: status}
	if err != nil {
		result.Problem = err.Error()
	}
	return &struct{ Body WebhookTest }{result}, nil
}

func (s *Server) deleteWebhook(ctx context.Context, in *webhookName) (*nothing, error) {
	_, err := s.cfg.Cluster.Propose(ctx, fleet.DeleteWebhook{Name: in.Name})
	return nil, err
}

func (s *Server) webhook(name string) (*fleet.Webhook, error) {
	var w *fleet.Webhook
	s.cfg.Cluster.View(func(st *fleet.State) { w = st.Webhook(name) })
	if w == nil {
		return nil, NewProblem(http.StatusNotFound, "there is no webhook "+clip(name))
	}
	return w, nil
}

func errNoWebhooks() error { return NewProblem(http.StatusNotFound, "this node sends no webhooks") }
