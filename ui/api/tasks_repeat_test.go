package api_test

import (
	"fmt"
	"testing"
)

func TestARepeatedTaskNamesTheFirst(t *testing.T) {
	t.Parallel()
	_, s := newGallery(t)
	answer(t, s, "POST", "/api/v1/machines/import", `[{"name":"no-mac","serial":"ABC12345"}]`, 200, "Content-Type", "application/octet-stream")
	declared := answer(t, s, "GET", "/api/v1/machines/no-mac", "", 200)
	for _, target := range []string{`"target_mac":"52-54-00-AA-00-01"`, `"machine_id":"m-01"`, fmt.Sprintf(`"machine_id":%q`, declared["id"])} {
		wish := `{"os_type":"tiny",` + target + `}`
		first := answer(t, s, "POST", "/api/v1/tasks", wish, 201)
		if again := answer(t, s, "POST", "/api/v1/tasks", wish, 409); again["task_id"] != first["id"] {
			t.Errorf("%s: %v does not name task %s", target, again, first["id"])
		}
	}
}
