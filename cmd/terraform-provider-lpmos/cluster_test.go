package main

import (
	"net/http"
	"net/http/httptest"
	"testing"

	tf "github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestOnlyANodeCanSayThatAMachineIsGone(t *testing.T) {
	const who = `{"name": "token ci", "role": "holder"}`
	for name, c := range map[string]struct {
		responses map[string]string // every other path is not found
		isGone    bool
	}{
		"a node":                      {map[string]string{"session": who, "machines": `{"machines": []}`}, true},
		"another API":                 {nil, false},
		"another API with machines":   {map[string]string{"machines": `{"machines": []}`}, false},
		"a server that says OK":       {map[string]string{"machines/m1": `{}`}, false},
		"a proxy that hides the path": {map[string]string{"session": who, "machines": `{"machines": [{"id": "m1"}]}`}, false},
	} {
		t.Run(name, func(t *testing.T) {
			mux := http.NewServeMux()
			mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
				types.NewProblem(http.StatusNotFound, "there is no machine m1").WriteTo(w)
			})
			for path, body := range c.responses {
				mux.HandleFunc("/api/v1/"+path, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(body)) })
			}
			server := httptest.NewServer(mux)
			defer server.Close()
			node, err := client.New(server.URL, nil)
			if err != nil {
				t.Fatal(err)
			}
			r := machineResource{cluster: &cluster{nodes: []*client.Client{node}}}
			_, isHeld, err := r.held(t.Context(), machine{results: results{ID: tf.StringValue("m1")}})
			if isHeld || (err == nil) != c.isGone {
				t.Errorf("held: %v, error: %v; want gone: %v", isHeld, err, c.isGone)
			}
		})
	}
}
