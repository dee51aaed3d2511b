package ui

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/view"
)

const planted = "hunter-7f3a9c"

func TestEveryTextOfTheSettingsIsPublicOrWithheld(t *testing.T) {
	t.Parallel()
	public := []string{"Image", "Profile", "Disk", "Names", "EraseOthers", "OldData", "Erase", "EraseCommand"}
	for field := range reflect.TypeFor[fleet.Settings]().Fields() {
		if field.Type.Kind() != reflect.String || slices.Contains(public, field.Name) {
			continue
		}
		var set fleet.Settings
		reflect.ValueOf(&set).Elem().FieldByIndex(field.Index).SetString(planted)
		if strings.Contains(plain.JSON(view.WithoutSecrets(set)), planted) {
			t.Errorf("viewers get %s: withhold it in view.WithoutSecrets, or list it here if it can hold no secret", field.Name)
		}
	}
}

// plantSecrets puts one wherever people can, and returns the names and ids of what holds them.
func (h *house) plantSecrets() []string {
	anna := h.session("anna")
	send := func(method, path, body string) {
		res := h.ask(method, "/api/v1"+path, strings.ReplaceAll(body, "SECRET", planted), "Cookie", anna)
		if res.StatusCode >= 300 {
			h.t.Fatalf("%s %s: %s", method, path, text(h.t, res))
		}
	}
	send("POST", "/site/apply", `{"webhooks": [{"name": "held", "url": {"value": "https://chat.example/SECRET"}}]}`)
	send("POST", "/site/apply", `{
		"presets": [{"name": "held", "image": "tiny", "user_data": "#cloud-config\npassword: SECRET\nSECRET: 1",
			"network_config": "version: 2\nethernets: {eth0: {dhcp4: true, auth: {key-management: 802.1x, password: SECRET}}}"}],
		"profiles": [{"name": "held", "kind": "script", "script": "#!ipxe\necho SECRET", "answers": [{"name": "ks", "text": "SECRET"}]}],
		"bmc_networks": [{"network": "10.0.9.0/24", "user": "SECRET", "password": {"value": "SECRET"}}],
		"machines": [{"name": "held", "serial": "HELD", "bmc": "10.0.9.1", "bmc_user": "SECRET", "bmc_password": {"value": "SECRET"}}]}`)
	send("POST", "/batches", `{"preset": "held", "confirm": 0, "plans": [{"machine_id": "m-02"}]}`)
	// An earlier release has accepted this file, and the reason for which its machine is left out now quotes it.
	propose(h.t, h.node, fleet.PutPreset{Preset: fleet.Preset{Name: "old", Settings: fleet.Settings{Image: "tiny",
		NetworkConfig: "version: 2\nethernets: {eth0: {addresses: [" + planted + "]}}"}}})
	propose(h.t, h.node, fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: "m-01", Preset: new("old")}}})
	send("POST", "/batches", `{"reinstall": true, "confirm": 0, "plans": [{"machine_id": "m-01"}, {"machine_id": "web-1"}]}`)
	keys := []string{"held", "old", "m-01", "m-02"}
	h.node.Cluster.View(func(st *fleet.State) {
		keys = append(keys, st.Machine("m-02").TaskID, st.Machine("m-02").IDs.MACs[0])
		for _, b := range st.Batches() {
			keys = append(keys, b.ID)
		}
	})
	return keys
}

// framesUntil returns what a session reads on the socket, through the first frame that has a text.
func (h *house) framesUntil(address, cookie, last string) string {
	ctx, cancel := context.WithTimeout(h.t.Context(), testkit.Patience)
	defer cancel()
	origin, _, _ := strings.Cut(address, "/ws")
	conn, _, err := websocket.Dial(ctx, address, &websocket.DialOptions{HTTPHeader: http.Header{"Origin": {origin}, "Cookie": {cookie}}})
	if err != nil {
		h.t.Fatal(err)
	}
	defer func() { _ = conn.CloseNow() }()
	conn.SetReadLimit(1 << 24)
	var all []byte
	for !bytes.Contains(all, []byte(last)) {
		_, frame, err := conn.Read(ctx)
		if err != nil {
			h.t.Fatal(err)
		}
		all = append(all, frame...)
	}
	return string(all)
}

func TestPlantedSecretsReachNoViewer(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	server := httptest.NewServer(h)
	defer server.Close()
	defer h.Close()
	var resume string
	h.node.Cluster.View(func(st *fleet.State) { resume = fmt.Sprint("?since=", st.Index()) })
	keys := h.plantSecrets()
	propose(t, h.node, fleet.PutPreset{Preset: fleet.Preset{Name: "the-end"}})

	readAs := func(user string) map[string]string {
		cookie, read := h.session(user), map[string]string{}
		for pattern := range h.Routes() {
			method, path, _ := strings.Cut(pattern, " ")
			if method != "GET" || path == "/ws" || path == "/api/v1/events" { // the stream has the socket's frames
				continue
			}
			for _, key := range keys {
				read[path] += text(t, h.ask("GET", regexp.MustCompile(`\{.*?\}`).ReplaceAllString(path, key), "", "Cookie", cookie))
			}
		}
		for _, path := range []string{"/api/v1/checks/table", "/api/v1/checks/csv"} {
			read[path] = text(t, h.ask("POST", path, `{"select": "*"}`, "Cookie", cookie))
		}
		for query, last := range map[string]string{"": `"type":"snapshot"`, "?view=list": `"type":"snapshot"`, resume: "the-end", resume + "&view=list": "the-end"} {
			read["/ws"+query] = h.framesUntil(server.URL+"/ws"+query, cookie, last)
		}
		return read
	}
	viewers, operators := readAs("vera"), readAs("otto")
	h.node.Cluster.View(func(st *fleet.State) { viewers["webhooks"] = plain.JSON(st.ChangesAfter(0)) })
	for where, answer := range viewers {
		if at := strings.Index(answer, planted); at >= 0 {
			t.Errorf("%s has a secret after %s", where, answer[max(0, at-200):at])
		}
	}
	for where, want := range map[string]string{"webhooks": "preset.saved", "/api/v1/batches/{id}": "the network configuration is invalid"} {
		if !strings.Contains(viewers[where], want) {
			t.Errorf("%s lacks %q: %s", where, want, viewers[where])
		}
	}
	for _, where := range []string{"/api/v1/tasks", "/api/v1/tasks/{id}", "/api/v1/presets", "/api/v1/profiles/{name}", "/ws", "/ws" + resume} {
		if !strings.Contains(operators[where], planted) {
			t.Errorf("%s withholds the files from an operator", where)
		}
	}
}
