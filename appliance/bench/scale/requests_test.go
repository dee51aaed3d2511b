//go:build system

package scale

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/consensustest"
)

// request is something that a user asks of a node. Its name is the same for every fleet.
type request struct {
	name string
	do   func()

	isSmall  bool // about one machine, task or small batch
	isWrite  bool // timed only at rest
	isStream bool // lasts for watchTime, and its cost is per second
	compared bool // with the earlier binary
}

// Names of what every subject has.
const (
	aMachine = "web-00007" // in a rollout, if there is any
	aPreset  = "web"
	aPool    = "lab"
	anImage  = "debian-12"
)

// pathValues fill the path of a route, by its first segment. Other routes are asked for something that does not exist.
func (s *subject) pathValues() map[string]string {
	return map[string]string{"machines": aMachine, "tasks": s.aTask, "batches": s.smallBatch, "images": anImage,
		"presets": aPreset, "pools": aPool, "wire": s.aMAC, "certificates": "1"}
}

// requiredValues are for the query parameters that a route cannot do without.
var requiredValues = map[string]string{"id": "PHLE0000000028", "profile": "agent"}

// routes returns a request for each GET route of the OpenAPI document.
func (s *subject) routes() (all []request) {
	var document struct {
		Paths map[string]struct {
			Get *struct {
				Parameters []struct {
					Name, In string
					Required bool
				}
			}
		}
	}
	text, err := os.ReadFile("../../../ui/api/openapi.json")
	if err == nil {
		err = json.Unmarshal(text, &document)
	}
	if err != nil {
		s.t.Fatal(err)
	}
	for _, route := range slices.Sorted(maps.Keys(document.Paths)) {
		operation := document.Paths[route].Get
		name := strings.TrimPrefix(route, "/api/v1")
		if operation == nil || name == "/events" { // lpmos watch --all reads that stream
			continue
		}
		value, exists := s.pathValues()[strings.Split(name, "/")[1]]
		if !exists {
			value = "1"
		}
		path, query := name, ""
		for _, p := range operation.Parameters {
			if p.In == "path" {
				path = strings.Replace(path, "{"+p.Name+"}", value, 1)
			} else if p.Required {
				query += "&" + p.Name + "=" + requiredValues[p.Name]
			}
		}
		r := s.get(name, path+"?"+query)
		r.isSmall = strings.Contains(name, "/{id}") || strings.Contains(name, "/{mac}")
		all = append(all, r)
	}
	return all
}

// queries are the common uses of routes that their defaults do not cover.
func (s *subject) queries() (all []request) {
	for _, query := range []string{"rack=r7", "cores>1", "no-such-word"} {
		all = append(all, s.get("/machines?select="+query, "/machines?select="+query))
	}
	byState := s.get("/machines?select=state=installed", "/machines?select=state=installed")
	byState.compared = true
	byBatch := s.get("/machines?select=batch=BATCH", "/machines?select=batch="+s.smallBatch)
	byBatch.isSmall = true
	ofMachine := s.get("/tasks?machine_id=MACHINE", "/tasks?machine_id="+consensustest.MachineID(7))
	ofMachine.isSmall = true
	return append(all, byState, byBatch, ofMachine)
}

// commands are those of the CLI that list, show, watch, export or complete, and three that write the whole fleet.
func (s *subject) commands() (all []request) {
	for _, line := range []string{
		"status", "audit", "batch list", "bmc-network list", "boot-file list", "expectation list", "image list", "lease list",
		"machine certificate list", "machine list --json", "machine list state=installed", "network list", "node list", "pool list",
		"preset list", "profile list", "session list", "task list", "task list --limit 200", "token list", "user list", "webhook list",
		"image show " + anImage, "policy show", "pool show " + aPool, "preset show " + aPreset, "sso show",
		"export", "audit export FILE --force", "lease export", "machine export", "machine export --format yaml",
		"machine export --format kea", "machine export --format hardware", "inventory --list",
		"__complete machine show web", "__complete task show t-", "__complete watch b-",
	} {
		all = append(all, s.command(line))
	}
	for _, line := range []string{"machine show " + aMachine, "task show " + aMachine, "task list --machine " + aMachine,
		"inventory --host " + aMachine, "batch show BATCH", "__complete machine show " + aMachine} {
		r := s.command(line)
		r.isSmall = true
		all = append(all, r)
	}
	list := s.command("machine list")
	list.compared = true
	batch, machine := s.watch("BATCH"), s.watch(aMachine)
	batch.compared, batch.isSmall, machine.isSmall = true, true, true
	return append(all, list, batch, machine, s.watch("--all"))
}

func (s *subject) writes() []request {
	site, hosts := filepath.Join(s.t.TempDir(), "site.yaml"), filepath.Join(s.t.TempDir(), "hosts.csv")
	for file, args := range map[string][]string{site: {"export"}, hosts: {"machine", "export"}} {
		text, err := s.cli(args...).Output()
		if err == nil {
			err = os.WriteFile(file, text, 0o600)
		}
		if err != nil {
			s.t.Fatalf("lpmos %s: %v", strings.Join(args, " "), err)
		}
	}
	round := 0
	labelAll := func() {
		round++
		s.lpmos("machine", "set", "--select", "*", "--label", fmt.Sprint("round=", round), "--confirm", fmt.Sprint(s.machines))
	}
	return []request{
		{name: "lpmos apply, no changes", isWrite: true, do: func() { s.lpmos("apply", "-f", site) }},
		{name: "lpmos machine import, no changes", isWrite: true, do: func() { s.lpmos("machine", "import", hosts) }},
		{name: "lpmos machine set --label, all machines", isWrite: true, do: labelAll},
	}
}

func (s *subject) get(name, path string) request {
	return request{name: "GET " + name, do: func() {
		res, err := s.http.Get("http://localhost/api/v1" + path)
		if err != nil {
			s.t.Fatal(err)
		}
		_, err = io.Copy(io.Discard, res.Body)
		_ = res.Body.Close()
		if err != nil {
			s.t.Fatalf("GET %s: %v", path, err)
		}
		if res.StatusCode != http.StatusOK {
			s.refused["GET "+name] = res.StatusCode
		}
	}}
}

func (s *subject) arguments(line string) []string {
	return strings.Fields(strings.NewReplacer("BATCH", s.smallBatch, "FILE", s.data+".out").Replace(line))
}

func (s *subject) command(line string) request {
	return request{name: "lpmos " + line, do: func() {
		var problem strings.Builder
		cmd := s.cli(s.arguments(line)...)
		cmd.Stderr = &problem
		// Some commands also exit with an error if a machine needs attention.
		if out, err := cmd.Output(); err != nil && len(out) == 0 {
			s.t.Fatalf("lpmos %s: %v\n%s", line, err, &problem)
		}
	}}
}

// watchTime is how long a watch is followed.
const watchTime = 5 * time.Second

func (s *subject) watch(what string) request {
	return request{name: "lpmos watch " + what + ", per second", isStream: true, do: func() {
		cmd := s.cli(s.arguments("watch " + what)...)
		if err := cmd.Start(); err != nil {
			s.t.Fatal(err)
		}
		timer := time.AfterFunc(watchTime, func() { _ = cmd.Process.Kill() })
		err := cmd.Wait()
		if timer.Stop() {
			s.t.Fatalf("lpmos watch %s ended by itself: %v", what, err)
		}
	}}
}

func (s *subject) cli(args ...string) *exec.Cmd {
	cmd := exec.Command(s.binary, args...)
	cmd.Env = append(os.Environ(), "LPMOS_DATA_DIR="+s.data)
	return cmd
}
