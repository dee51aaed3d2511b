package api_test

import (
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/types"
)

func adminAt(t *testing.T, level int) batchRack {
	t.Helper()
	s, err := api.New(apitest.NewNodeAt(level).Config())
	if err != nil {
		t.Fatal(err)
	}
	return batchRack{T: t, server: s}.as("ann", people.Admin)
}

func TestAWebhooksChoiceOfEvents(t *testing.T) {
	t.Parallel()
	admin, chat := adminAt(t, fleet.Level), types.WebhookTarget{URL: "https://chat.example", Events: []string{"failures"}}
	admin.ask("GET /webhook-events", "", 200, `"name":"failures"`, `"task.came_up"`, `"machine.disk_lost"`)
	admin.ask("PUT /webhooks/chat", types.WebhookTarget{URL: chat.URL, Events: []string{"fails"}}, 400, "body.events")
	admin.ask("PUT /webhooks/chat", `{"url": "https://chat.example", "events": []}`, 400, "body.events")
	admin.ask("PUT /webhooks/chat", chat, 200, `"events":["failures"]`, "!problem")
	admin.ask("PUT /webhooks/chat", chat, 409, "--replace", "!whsec_")
	admin.ask("PUT /webhooks/chat", types.WebhookTarget{URL: chat.URL, Replace: true}, 200, `"events":["failures"]`)
	admin.ask("GET /webhooks", "", 200, `"waiting":0`)
	admin.ask("PATCH /webhooks/chat", types.WebhookChange{Events: []string{"all"}}, 200, `"waiting":4`, "!events", "!whsec_")
	admin.ask("PATCH /webhooks/none", types.WebhookChange{Events: []string{"all"}}, 404)
}

func TestAChangeOfThePolicyCanNameWhatItWasMadeFrom(t *testing.T) {
	t.Parallel()
	admin, change := adminAt(t, fleet.Level), types.PolicyRequest{ApprovalCap: 5, ApprovalWindowMinutes: 10, SecondApprover: "cap"}
	admin.ask("PUT /policy?if_changed_at=yesterday", change, 400, "if_changed_at")
	admin.ask("PUT /policy?if_changed_at=never", change, 200)
	change.ApprovalCap = 6
	admin.ask("PUT /policy?if_changed_at=never", change, 412, "nothing was saved")
	admin.ask("PUT /policy?if_changed_at=2001-01-01T00:00:00Z", change, 412)
	admin.ask("GET /policy", "", 200, `"approval_cap":5`)
}

func TestWebhooksAreForAdminsAndShowTheirSecretOnce(t *testing.T) {
	t.Parallel()
	admin, target := adminAt(t, fleet.Level), types.WebhookTarget{URL: "https://bot:hunter2@chat.example/hunter2"}
	for _, route := range []string{"GET /webhooks", "PUT /webhooks/chat", "PATCH /webhooks/chat", "POST /webhooks/chat/test", "DELETE /webhooks/chat"} {
		admin.as("oli", people.Operator).ask(route, target, 403)
	}
	for _, url := range []string{"", "chat.example/x", "ftp://chat.example", "https://"} {
		admin.ask("PUT /webhooks/chat", types.WebhookTarget{URL: url}, 400, "body.url")
	}
	admin.ask("PUT /webhooks/Chat!", target, 400, "invalid webhook name")
	admin.ask("PUT /webhooks/chat", target, 200, "whsec_key", "!hunter2")
	admin.ask("GET /webhooks", "", 200, `"host":"chat.example","waiting":1`, "!whsec_", "!hunter2")
	admin.ask("GET /audit", "", 200, "ann saved webhook chat", "!whsec_", "!hunter2")
	admin.ask("DELETE /webhooks/chat", "", 204)
	admin.ask("DELETE /webhooks/chat", "", 404)
}
