// Package openapi builds the parts of the OpenAPI document that the routes do not describe.
package openapi

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/danielgtaylor/huma/v2"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

func newRegistry() huma.Registry {
	return huma.NewMapRegistry("#/components/schemas/", schemaName)
}

// schemaName tells apart the types that have the same name in two packages.
func schemaName(t reflect.Type, hint string) string {
	if t == reflect.TypeFor[fleet.Storage]() || t == reflect.TypeFor[*fleet.Storage]() {
		return "InstalledStorage"
	}
	if t == reflect.TypeFor[audit.Record]() || t == reflect.TypeFor[*audit.Record]() {
		return "AuditRecord"
	}
	if t == reflect.TypeFor[wire.DataVolume]() {
		return "PlannedVolume"
	}
	return huma.DefaultSchemaNamer(t, hint)
}

// typeSchemas depend only on the program, and making them is most of a server's start. So the servers of one process,
// of which tests have thousands, share them. Only the first document writes to the registry.
var (
	typeSchemas = newRegistry()
	describing  sync.Mutex
)

// Describe calls addRoutes with a new OpenAPI document.
func Describe(addRoutes func(*huma.OpenAPI)) {
	describing.Lock()
	defer describing.Unlock()
	addRoutes(newDocument())
}

func newDocument() *huma.OpenAPI {
	return &huma.OpenAPI{
		OpenAPI: "3.1.0",
		Info: &huma.Info{Title: "LPMOS", Version: "v1",
			Description: "Manage the machines, tasks and images in a fleet. Every change is replicated across the cluster. " +
				"The response reports whether the change was accepted, and changes are streamed on /api/v1/events and the /ws WebSocket. " +
				"If you send the Lpmos-Revision header from an earlier response as Lpmos-Shown, the request is rejected for any machine " +
				"whose allocation changed since that response. " +
				"Future versions may add fields, enum values and frame types to responses. Requests with unknown fields are rejected."},
		Servers:  []*huma.Server{{URL: "/", Description: "The node serving this document. You can use any node in the cluster"}},
		Security: []map[string][]string{{"token": {}}, {"session": {}}},
		Components: &huma.Components{Schemas: typeSchemas, SecuritySchemes: map[string]*huma.SecurityScheme{
			"token": {Type: "http", Scheme: "bearer", Description: "API token created with lpmos token add"},
			"session": {Type: "apiKey", In: "cookie", Name: "__Host-lpmos",
				Description: "Set by POST /api/v1/session. The cookie has a different name over plain HTTP on loopback"},
		}},
		OnAddOperation: []huma.AddOpFunc{describeErrors},
	}
}

// describeErrors documents what every operation may answer beside its success.
func describeErrors(oapi *huma.OpenAPI, op *huma.Operation) {
	schema := oapi.Components.Schemas.Schema(reflect.TypeFor[types.Problem](), true, "Problem")
	for status := range op.Responses {
		if code, err := strconv.Atoi(status); err != nil || code >= 400 {
			delete(op.Responses, status)
		}
	}
	op.Responses["default"] = &huma.Response{Description: "Error details (RFC 9457)",
		Content: map[string]*huma.MediaType{"application/problem+json": {Schema: schema}}}
}

// DescribeNeed documents who may call an operation.
func DescribeNeed(op *huma.Operation, need auth.Need) {
	text := fmt.Sprintf("Requires the %s role.", need)
	switch need {
	case auth.Anyone:
		// Optional rather than none, or generated clients would ask who they are without their credentials.
		text, op.Security = "No sign-in required.", []map[string][]string{{"token": {}}, {"session": {}}, {}}
	case auth.Local:
		text, op.Security = "Only available on the node's local socket.", []map[string][]string{}
	}
	op.Description = strings.TrimSpace(op.Description + " " + text)
}

// DescribeEvents documents the stream that package ui serves.
func DescribeEvents(doc *huma.OpenAPI) {
	schemas := doc.Components.Schemas
	frames := &huma.Schema{AnyOf: []*huma.Schema{
		schemas.Schema(reflect.TypeFor[types.Snapshot](), true, ""), schemas.Schema(reflect.TypeFor[types.Frame](), true, "")}}
	op := &huma.Operation{
		OperationID: "get-events", Method: http.MethodGet, Path: "/api/v1/events", Tags: []string{"events"},
		Summary: "Stream changes as server-sent events",
		Description: "Sends the same frames as the /ws WebSocket: hello, a snapshot, then changes. " +
			"A resuming client receives the missed changes instead of a snapshot, if the node still has them.",
		Parameters: []*huma.Param{
			{Name: "since", In: "query", Description: "Resume after this index", Schema: &huma.Schema{Type: huma.TypeInteger}},
			{Name: "Last-Event-ID", In: "header", Description: "Resume after this event ID. Overrides since", Schema: &huma.Schema{Type: huma.TypeString}},
		},
		Responses: map[string]*huma.Response{"200": {Description: "A continuous event stream. The schema describes the JSON in the data field of each event",
			Content: map[string]*huma.MediaType{"text/event-stream": {Schema: frames}}}},
	}
	DescribeNeed(op, auth.Viewer)
	doc.AddOperation(op)
}

// OperationID names an operation for client generators: "put-tasks-id-approve".
func OperationID(method, path string) string {
	return strings.NewReplacer("/", "-", "{", "", "}", "").Replace(strings.ToLower(method + path))
}

// Publish encodes the document with room for new fields in every answer. It changes copies of the
// schemas, because requests are validated against the originals.
func Publish(doc huma.OpenAPI) ([]byte, error) {
	schemas := newRegistry()
	originals := doc.Components.Schemas
	for name, schema := range originals.Map() {
		if name != "ErrorModel" && name != "ErrorDetail" { // huma's, which asProblem replaces
			copied := *schema
			copied.Properties = maps.Clone(schema.Properties)
			schemas.Map()[name] = &copied
		}
	}
	doc.Components = &huma.Components{Schemas: schemas, SecuritySchemes: doc.Components.SecuritySchemes}
	for _, path := range doc.Paths {
		for _, op := range []*huma.Operation{path.Get, path.Post, path.Put, path.Patch, path.Delete} {
			if op == nil {
				continue
			}
			for _, response := range op.Responses {
				for _, content := range response.Content {
					allowNewFields(schemas, content.Schema)
				}
			}
		}
	}
	declareNulls(schemas, originals)
	// huma leaves out the schemas that nothing refers to, but generated clients have types for them. An extension
	// replaces the field of its name.
	doc.Components.Extensions = map[string]any{"schemas": schemas.Map()}
	b, err := json.MarshalIndent(&doc, "", "  ")
	return append(b, '\n'), err
}

// allowNewFields opens every named object that s refers to, directly or not.
func allowNewFields(schemas huma.Registry, s *huma.Schema) {
	if s == nil {
		return
	}
	if s.Ref != "" {
		if s = schemas.SchemaFromRef(s.Ref); s.AdditionalProperties == nil {
			return // visited
		}
		s.AdditionalProperties = nil
	}
	values, _ := s.AdditionalProperties.(*huma.Schema)
	for _, part := range slices.Concat(slices.Collect(maps.Values(s.Properties)), s.AnyOf, []*huma.Schema{s.Items, values}) {
		allowNewFields(schemas, part)
	}
}
