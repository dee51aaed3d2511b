package api_test

import (
	"context"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/auth"
)

// askIf sends a request with a precondition, such as "If-Match: *", and returns the response's ETag.
func (r batchRack) askIf(header, route, body string, status int) string {
	r.Helper()
	method, path, _ := strings.Cut(route, " ")
	request, w := httptest.NewRequest(method, "/api/v1"+path, strings.NewReader(body)), httptest.NewRecorder()
	request.Header.Set("Content-Type", "application/json")
	if name, value, ok := strings.Cut(header, ": "); ok {
		request.Header.Set(name, value)
	}
	serveChecked(auth.As(r.caller, r.server), w, request)
	if w.Code != status {
		r.Fatalf("%s with %q returned %d, want %d: %s", route, header, w.Code, status, w.Body)
	}
	return w.Result().Header.Get("ETag")
}

func TestPreconditionHeaders(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ put, body, delete string }{
		{"PUT /presets/x", `{"names": "web#-{01..40}"}`, "DELETE /presets/x"},
		{"PUT /pools/x", `{"longest_hours": #, "machines": []}`, "DELETE /pools/x"},
		{"PUT /webhooks/x", `{"url": "https://chat.example/#"}`, "DELETE /webhooks/x"},
		{"PUT /expectations/x", `{"select": "*", "expect": "nvme=#"}`, "DELETE /expectations/x"},
		{"PUT /bmc-networks", `{"network": "10.0.9.0/24", "user": "u#"}`, "DELETE /bmc-networks?network=10.0.9.0/24"},
		{"POST /profiles", `{"name": "x", "kind": "script", "script": "\u0023!ipxe\necho #"}`, "DELETE /profiles/x"},
	} {
		admin, ok := adminAt(t, fleet.Level), 200
		if c.put == "POST /profiles" {
			ok = 201
		}
		body := func(n string) string { return strings.ReplaceAll(c.body, "#", n) }
		admin.askIf("If-Match: *", c.put, body("1"), 412)
		first := admin.askIf("If-None-Match: *", c.put, body("1"), ok)
		admin.askIf("If-None-Match: *", c.put, body("2"), 412)
		second := admin.askIf("If-Match: W/"+first, c.put, body("2"), ok)
		admin.askIf("If-Match: "+first, c.put, body("3"), 412)
		admin.askIf("If-Match: "+first, c.delete, "", 412)
		admin.askIf("If-Match: "+second, c.delete, "", 204)
		admin.askIf("If-Match: "+second, c.put, body("3"), 412)
	}

	admin, preset := adminAt(t, fleet.Level), `{"disk": "ssd"}`
	for _, header := range []string{`If-Match: ""`, `If-Match: "a", "b"`, `If-Match: (absent)`, `If-None-Match: "a"`} {
		admin.askIf(header, "PUT /presets/x", preset, 400)
	}
	admin.askIf("", "PUT /presets/x", `{"disk": "nvme"}`, 200)
	if put := admin.askIf("", "PUT /presets/x", preset, 200); put != admin.askIf("", "GET /presets/x", "", 200) {
		t.Error("GET and PUT return different ETags")
	}
	admin.as("vera", people.Viewer).ask("GET /presets/x", "", 200, "!version")

	policy := `{"approval_cap": 3, "approval_window_minutes": 5, "second_approver": "cap"}`
	read := admin.askIf("", "GET /policy", "", 200)
	admin.askIf("If-Match: "+read, "PUT /policy", policy, 200)
	admin.askIf("If-Match: "+read, "PUT /policy", policy, 412)
}

// overtaken commits a rival's command just before the first proposal, as if the node had been behind.
type overtaken struct {
	api.Cluster
	rival fleet.Body
}

func (c *overtaken) Propose(ctx context.Context, body fleet.Body) (any, error) {
	if c.rival != nil {
		if _, err := c.Cluster.Propose(context.Background(), c.rival); err != nil {
			return nil, err
		}
		c.rival = nil
	}
	return c.Cluster.Propose(ctx, body)
}

func TestANodeThatIsBehindReplacesNothingUnasked(t *testing.T) {
	t.Parallel()
	profile := fleet.PutProfile{Profile: fleet.Profile{Name: "x", Kind: fleet.ProfileScript, Script: "#!ipxe\nexit\n"}}
	network := fleet.PutBMCNetwork{Network: netip.MustParsePrefix("10.0.9.0/24"), User: new("root")}
	for _, c := range []struct {
		rival       fleet.Body
		route, body string
		status      int
	}{
		{fleet.PutWebhook{Name: "x", Sealed: []byte{1}}, "PUT /webhooks/x", `{"url": "https://chat.example"}`, 409},
		{profile, "POST /profiles", `{"name": "x", "kind": "script", "script": "#!ipxe\nshell"}`, 409},
		{network, "PUT /bmc-networks", `{"network": "10.0.9.0/24", "user": "other"}`, 409},
		{network, "PUT /bmc-networks", `{"network": "10.0.9.0/24", "user": "root"}`, 200},
		{fleet.PutPreset{Preset: fleet.Preset{Name: "x"}}, "POST /site/apply", `{"presets": [{"name": "x", "disk": "ssd"}]}`, 412},
	} {
		cfg := apitest.NewNodeAt(fleet.Level).Config()
		cfg.Cluster = &overtaken{cfg.Cluster, c.rival}
		s, err := api.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		batchRack{T: t, server: s}.as("ann", people.Admin).ask(c.route, c.body, c.status)
	}
}

// behind is a node that has not applied anything since it had this state.
type behind struct {
	api.Cluster
	state *fleet.State
}

func (c *behind) View(f func(*fleet.State)) { f(c.state) }

func TestANodeThatIsBehindDropsNoPartOfAPolicyChange(t *testing.T) {
	t.Parallel()
	cfg := apitest.NewNodeAt(fleet.Level).Config()
	adminOn := func(cluster api.Cluster) batchRack {
		own := cfg
		own.Cluster = cluster
		s, err := api.New(own)
		if err != nil {
			t.Fatal(err)
		}
		return batchRack{T: t, server: s}.as("ann", people.Admin)
	}
	policy := func(concerns string) string {
		return `{"approval_cap": 3, "approval_window_minutes": 5, "second_approver": "cap", "concerns": "` + concerns + `"}`
	}
	current, lagging := adminOn(cfg.Cluster), &behind{Cluster: cfg.Cluster}
	current.askIf("", "PUT /policy", policy("refuse"), 200)
	cfg.Cluster.View(func(st *fleet.State) { lagging.state = st.Clone() })
	read := "If-Match: " + current.askIf("", "PUT /policy", policy("warn"), 200)

	adminOn(lagging).askIf(read, "PUT /policy", policy("refuse"), 412)
	current.askIf(read, "PUT /policy", policy("refuse"), 200)
}

// behindFromNow returns a second node of the cluster, which applies nothing more.
func (r batchRack) behindFromNow() batchRack {
	r.Helper()
	cfg := r.node.Config()
	lagging := &behind{Cluster: cfg.Cluster}
	cfg.Cluster.View(func(st *fleet.State) { lagging.state = st.Clone() })
	cfg.Cluster = lagging
	server, err := api.New(cfg)
	if err != nil {
		r.Fatal(err)
	}
	r.server = server
	return r
}

func TestAddingAMachineChangesNoExistingOne(t *testing.T) {
	const onlyNew, route = "If-None-Match: *", "PUT /machines/02:00:00:00:09:01"
	r := newBatchRack(t, 0)
	lagging := r.behindFromNow()
	r.askIf(onlyNew, route, `{"name": "first", "serial": "S1", "note": "kept"}`, 200)
	for _, node := range []batchRack{r, lagging} {
		node.askIf(onlyNew, route, `{"note": "lost"}`, 412)
		node.askIf(onlyNew, "PUT /machines/S1", `{"name": "second", "serial": "S1"}`, 412)
	}
	r.ask("GET /machines/first", "", 200, `"note":"kept"`)
	r.askIf("", route, `{"note": "edited"}`, 200)
}
