package released

import (
	"encoding/json"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/danielgtaylor/huma/v2"

	"github.com/lpmos/lpmos/ui/api/types"
)

// document is the part of OpenAPI that clients depend on.
type document struct {
	Paths      map[string]map[string]operation
	Components struct{ Schemas map[string]*schema }
}

type operation struct {
	OperationID string
	Parameters  []struct {
		Name, In string
		Required bool
		Schema   *schema
	}
	RequestBody message
	Responses   map[string]*message
}

type message struct {
	Content, Headers map[string]struct{ Schema *schema }
}

type schema struct {
	Ref        string `json:"$ref"`
	Type       any
	Enum       []any
	Required   []string
	Properties map[string]*schema
	Items      *schema
	Deprecated bool
}

// parameters describes an operation's parameters as the fields of one object.
func (op operation) parameters() *schema {
	all := &schema{Properties: map[string]*schema{}}
	for _, p := range op.Parameters {
		all.Properties[p.In+"."+p.Name] = p.Schema
		if p.Required {
			all.Required = append(all.Required, p.In+"."+p.Name)
		}
	}
	return all
}

func (d *document) resolve(s *schema) *schema {
	if s != nil && s.Ref != "" {
		// Compare the object itself, whether or not it may be null.
		return d.Components.Schemas[strings.TrimSuffix(path.Base(s.Ref), "OrNull")]
	}
	return s
}

// comparison reports what would break a client of the release, either in requests or in answers.
type comparison struct {
	t       *testing.T
	was, is *document
	request bool
	seen    map[[2]*schema]bool
}

func (c comparison) schemas(where string, was, is *schema) {
	was, is = c.was.resolve(was), c.is.resolve(is)
	if was == nil || c.seen[[2]*schema{was, is}] {
		return
	}
	c.seen[[2]*schema{was, is}] = true
	if is == nil || !reflect.DeepEqual(was.Type, is.Type) {
		c.t.Errorf("%s is gone, or no longer of type %v", where, was.Type)
		return
	}
	if lost := without(was.Enum, is.Enum); len(lost) > 0 && is.Enum != nil {
		c.t.Errorf("%s can no longer be %v", where, lost)
	}
	if added := without(is.Required, was.Required); len(added) > 0 && c.request {
		c.t.Errorf("%s now requires %v", where, added)
	}
	if lost := without(was.Required, is.Required); len(lost) > 0 && !c.request {
		c.t.Errorf("%s may now lack %v", where, lost)
	}
	for name, field := range was.Properties {
		c.schemas(where+"."+name, field, is.Properties[name])
	}
	c.schemas(where+"[]", was.Items, is.Items)
}

func (c comparison) messages(where string, was, is *message) {
	if is == nil {
		c.t.Errorf("%s is gone", where)
		return
	}
	for name, header := range was.Headers {
		c.schemas(where+" "+name, header.Schema, is.Headers[name].Schema)
	}
	for kind, body := range was.Content {
		if kind != "text/event-stream" { // the release described it as one string
			c.schemas(where+" body", body.Schema, is.Content[kind].Schema)
		}
	}
}

func without[T comparable](all, some []T) []T {
	return slices.DeleteFunc(slices.Clone(all), func(v T) bool { return slices.Contains(some, v) })
}

func TestRoutesAndFieldsRemain(t *testing.T) {
	t.Parallel()
	documents, err := filepath.Glob("testdata/*-openapi.json.zst")
	if err != nil || len(documents) != 1 {
		t.Fatalf("found the OpenAPI documents %v, want only that of the last release (%v)", documents, err)
	}
	var was, is document
	check(t, json.NewDecoder(unzstd(t, documents[0])).Decode(&was))
	check(t, json.Unmarshal(newDashboard(t).get(t, "/openapi.json"), &is))

	requests := comparison{t, &was, &is, true, map[[2]*schema]bool{}}
	answers := comparison{t, &was, &is, false, map[[2]*schema]bool{}}
	for route, methods := range was.Paths {
		for method, old := range methods {
			where, op := method+" "+route, is.Paths[route][method]
			if op.OperationID != old.OperationID {
				t.Errorf("%s is gone, or no longer named %s", where, old.OperationID)
				continue
			}
			requests.schemas(where+" parameters", old.parameters(), op.parameters())
			requests.messages(where, &old.RequestBody, &op.RequestBody)
			for status, response := range old.Responses {
				answers.messages(where+" "+status, response, op.Responses[status])
			}
		}
	}
	for _, name := range []string{"Frame", "Snapshot"} {
		answers.schemas(name, &schema{Ref: name}, &schema{Ref: name})
	}

	// Generated clients name their types after the schemas.
	for name, old := range was.Components.Schemas {
		if !old.Deprecated && name != "Subscribe" && is.Components.Schemas[name] == nil {
			t.Errorf("schema %s is gone", name)
		}
	}

	// What clients send on the socket is not in the document.
	var subscribe schema
	text, err := json.Marshal(huma.SchemaFromType(huma.NewMapRegistry("", huma.DefaultSchemaNamer), reflect.TypeFor[types.Subscribe]()))
	check(t, err)
	check(t, json.Unmarshal(text, &subscribe))
	requests.schemas("Subscribe", &schema{Ref: "Subscribe"}, &subscribe)
}
