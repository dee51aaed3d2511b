package api_test

import "testing"

func TestCatalogErrorsHaveAKind(t *testing.T) {
	r := newBatchRack(t, 0)
	r.ask("POST /catalog/import", `{"entry":"flatcar","name":"mine"}`, 400, `"kind":"import_failed"`,
		`"args":{"image":"mine"}`, `"command":"lpmos image import FILE|URL --name mine"`)
	r.ask("POST /catalog/import", `{"entry":"none"}`, 404, `!"kind"`, `!"command"`)

	r.node.Catalog.Unreachable.Store(true)
	r.ask("POST /catalog/import", `{"entry":"talos"}`, 400, `"kind":"download_failed"`,
		`"reason":"failed to import talos: no route to images.example.org"`)
	r.ask("POST /catalog/check", `{"names":["talos"]}`, 200, `"kind":"download_failed"`, `"args":{"image":"talos"}`)
}

func TestAReviewRowSaysThatItsMachineIsProtected(t *testing.T) {
	r := newBatchRack(t, 1)
	r.ask("PUT /machines/52:54:00:07:00:00", `{"name":"db"}`, 200)
	const request = `{"machines":["db"],"settings":{"image":"tiny"}}`
	r.ask("POST /batches/plan", request, 200, "!machine_protected")
	r.ask("POST /machines/db/protect", ``, 200)
	r.ask("POST /batches/plan", request, 200, `"kind":"machine_protected"`, `"args":{"machine":"db"}`,
		`"command":"lpmos machine unprotect db"`)
}
