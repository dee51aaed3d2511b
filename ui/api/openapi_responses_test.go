package api_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
)

// contract is the OpenAPI document that the responses in this package's tests are validated against.
var contract struct {
	routes     http.ServeMux
	schemas    map[string]*jsonschema.Schema // by route, status and content type
	violations sync.Map                      // errors, by route
}

// TestMain reports the violations, because not all helpers that send requests have a testing.T.
func TestMain(m *testing.M) {
	if err := loadContract(); err != nil {
		log.Fatal(err)
	}
	code := m.Run()
	for route, err := range contract.violations.Range {
		fmt.Printf("--- FAIL: a response to %s violates the OpenAPI document: %.2000v\n", route, err)
		code = 1
	}
	os.Exit(code)
}

func loadContract() error {
	s, err := api.New(apitest.NewNode().Config())
	if err != nil {
		return err
	}
	var doc struct {
		Paths map[string]map[string]struct {
			Responses map[string]struct {
				Content map[string]struct{ Schema any }
			}
		}
	}
	compiler := jsonschema.NewCompiler()
	whole, err := jsonschema.UnmarshalJSON(bytes.NewReader(s.OpenAPI()))
	err = errors.Join(err, json.Unmarshal(s.OpenAPI(), &doc), compiler.AddResource("openapi.json", whole))
	if err != nil {
		return err
	}
	escape := func(key string) string { return url.PathEscape(strings.ReplaceAll(key, "/", "~1")) }
	contract.schemas = map[string]*jsonschema.Schema{}
	for path, methods := range doc.Paths {
		for method, operation := range methods {
			route := strings.ToUpper(method) + " " + path
			contract.routes.Handle(route, http.NotFoundHandler())
			for status, response := range operation.Responses {
				for kind, content := range response.Content {
					if content.Schema == nil {
						continue
					}
					at := fmt.Sprintf("openapi.json#/paths/%s/%s/responses/%s/content/%s/schema", escape(path), method, status, escape(kind))
					contract.schemas[route+status+kind], err = compiler.Compile(at)
					if err != nil {
						return err
					}
				}
			}
		}
	}
	return nil
}

// serveChecked is h.ServeHTTP, and validates the response unless benchmarks are running.
func serveChecked(h http.Handler, w *httptest.ResponseRecorder, r *http.Request) {
	h.ServeHTTP(w, r)
	_, route := contract.routes.Handler(r)
	isDownload := w.Header().Get("Content-Disposition") != ""
	if route == "" || isDownload || flag.Lookup("test.bench").Value.String() != "" {
		return
	}
	if err := validateResponse(route, w.Code, w.Header().Get("Content-Type"), w.Body.Bytes()); err != nil {
		contract.violations.Store(route, err)
	}
}

func validateResponse(route string, code int, kind string, body []byte) error {
	if kind != "application/json" && kind != "application/problem+json" {
		return nil
	}
	schema := contract.schemas[route+strconv.Itoa(code)+kind]
	if schema == nil {
		schema = contract.schemas[route+"default"+kind]
	}
	if schema == nil {
		return fmt.Errorf("status %d with %s is not documented", code, kind)
	}
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(body))
	if err != nil {
		return err
	}
	return schema.Validate(value)
}

func TestEveryMachineAndTaskMatchesTheDocument(t *testing.T) {
	t.Parallel()
	_, s := newGallery(t)
	for _, kind := range []string{"machines", "tasks"} {
		for _, item := range answer(t, s, "GET", "/api/v1/"+kind, "", 200)[kind].([]any) {
			answer(t, s, "GET", fmt.Sprint("/api/v1/", kind, "/", item.(map[string]any)["id"]), "", 200)
		}
	}
	valid := call(s, "GET", "/api/v1/machines", "").Body.Bytes()
	invalid := bytes.Replace(valid, []byte(`"held":null`), []byte(`"held":{}`), 1)
	if validateResponse("GET /api/v1/machines", 200, "application/json", invalid) == nil {
		t.Error("a hold without its required fields passed validation")
	}
}
