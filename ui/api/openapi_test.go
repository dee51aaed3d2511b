package api_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/ui/auth"
)

func TestTheDocumentSaysWhichRoutesNeedNoCredentials(t *testing.T) {
	t.Parallel()
	_, s := newGallery(t)
	var doc struct {
		Paths map[string]map[string]struct{ Security []map[string]any }
	}
	if err := json.Unmarshal(s.OpenAPI(), &doc); err != nil {
		t.Fatal(err)
	}
	for route, need := range s.Routes() {
		method, path, _ := strings.Cut(route, " ")
		optional := slices.ContainsFunc(doc.Paths[path][strings.ToLower(method)].Security, func(m map[string]any) bool { return len(m) == 0 })
		if strings.HasPrefix(path, "/api/") && optional != (need == auth.Anyone) {
			t.Errorf("%s needs %s, and credentials are optional: %v", route, need, optional)
		}
	}
}

func TestAnswersMayGainFieldsAndRequestsMayNot(t *testing.T) {
	t.Parallel()
	_, s := newGallery(t)
	var doc struct {
		Components struct{ Schemas map[string]map[string]any }
	}
	if err := json.Unmarshal(s.OpenAPI(), &doc); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]any{"Task": nil, "Partition": nil, "NetworkConfig": nil, "Problem": nil, "Frame": nil, "TaskRequest": false} {
		if schema := doc.Components.Schemas[name]; schema == nil || schema["additionalProperties"] != want {
			t.Errorf("%s is %v, want additionalProperties %v", name, schema, want)
		}
	}
	answer(t, s, "POST", "/api/v1/tasks", `{"target_mac":"52:54:00:aa:00:01","os_type":"tiny","network_config":{"hostnme":"a"}}`, 400)
}
