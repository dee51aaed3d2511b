package ui

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestEveryRouteRefusesASecondValue(t *testing.T) {
	h := newHouse(t)
	var doc struct {
		Paths map[string]map[string]struct {
			Parameters []struct {
				Name, In string
				Explode  bool
			}
		}
	}
	if err := json.Unmarshal(h.API().OpenAPI(), &doc); err != nil {
		t.Fatal(err)
	}
	var lists []string
	for pattern := range h.Routes() {
		method, path, hasMethod := strings.Cut(pattern, " ")
		if !hasMethod || path == "/readyz" { // it reads no parameters
			continue
		}
		addsUp := map[string]bool{"since": false} // also for the routes that the document lacks
		for _, p := range doc.Paths[path][strings.ToLower(method)].Parameters {
			if p.In == "query" {
				addsUp[p.Name] = p.Explode
			}
		}
		path = regexp.MustCompile(`\{[^}]*\}`).ReplaceAllString(path, "x")
		for name, isList := range addsUp {
			if isList {
				lists = append(lists, name)
			}
			for _, values := range [][2]string{{"1", "2"}, {"1;", "2"}, {"", "2"}} {
				query := "?" + name + "=" + values[0] + "&" + name + "=" + values[1]
				if isRefused := strings.Contains(text(t, h.ask(method, path+query, "")), "takes one value"); isRefused == isList {
					t.Errorf("%s%s: refused is %t", pattern, query, isRefused)
				}
			}
		}
	}
	slices.Sort(lists)
	if lists = slices.Compact(lists); !slices.Equal(lists, repeatableParameters) {
		t.Errorf("the routes have the lists %v, but %v may be repeated", lists, repeatableParameters)
	}
	if got := h.status("GET", "/api/v1/machines?limit=1&limit=1", "", "Cookie", h.session("vera")); got != 200 {
		t.Errorf("the same value twice: got status %d", got)
	}
}
