package api_test

import (
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
)

func TestWebhooksAreForAdminsAndShowTheirSecretOnce(t *testing.T) {
	t.Parallel()
	cfg := apitest.NewNode().Config()
	cfg.SealWebhook = func(url string) ([]byte, string) { return []byte(url), "whsec_key" }
	s, err := api.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	admin, target := batchRack{T: t, server: s}.as("ann", fleet.Admin), api.WebhookTarget{URL: "https://bot:hunter2@chat.example/hunter2"}
	for _, route := range []string{"GET /webhooks", "PUT /webhooks/chat", "DELETE /webhooks/chat"} {
		admin.as("oli", fleet.Operator).ask(route, target, 403)
	}
	for _, url := range []string{"", "chat.example/x", "ftp://chat.example", "https://"} {
		admin.ask("PUT /webhooks/chat", api.WebhookTarget{URL: url}, 400, "body.url")
	}
	admin.ask("PUT /webhooks/Chat!", target, 400, "is not a name")
	admin.ask("PUT /webhooks/chat", target, 200, "whsec_key", "!hunter2")
	admin.ask("GET /webhooks", "", 200, `"host":"chat.example","waiting":1`, "!whsec_", "!hunter2")
	admin.ask("GET /audit", "", 200, "ann set webhook chat", "!whsec_", "!hunter2")
	admin.ask("DELETE /webhooks/chat", "", 204)
	admin.ask("DELETE /webhooks/chat", "", 404)
}
