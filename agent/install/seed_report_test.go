package install

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
)

const (
	finalPath = "/up/token"
	earlyPath = finalPath + wire.StartedSuffix
)

// reportSink is a fake node that records first-boot reports.
type reportSink struct {
	status func(path string, attempt int) int // nil accepts every report

	mu    sync.Mutex
	forms map[string][]url.Values
}

func (n *reportSink) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	_ = r.ParseForm() // the tests check the fields
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.forms == nil {
		n.forms = map[string][]url.Values{}
	}
	if n.status != nil {
		w.WriteHeader(n.status(r.URL.Path, len(n.forms[r.URL.Path])))
	}
	n.forms[r.URL.Path] = append(n.forms[r.URL.Path], r.PostForm)
}

func (n *reportSink) received(path string) []url.Values {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.forms[path])
}

func (n *reportSink) await(t *testing.T, path string) url.Values {
	t.Helper()
	testkit.Until(t, "a request for "+path, func() bool { return len(n.received(path)) > 0 })
	return n.received(path)[0]
}

func (n *reportSink) listen(t *testing.T) (reportURL string) {
	server := httptest.NewServer(n)
	t.Cleanup(server.Close)
	return server.URL + finalPath
}

// outcome formats a final report as, for example, "failed bootcmd".
func outcome(form url.Values) string {
	return strings.Join(slices.Concat(form[wire.ResultField], form[wire.FailedField]), " ")
}

// startReporter runs the vendor script on an OS without systemd. The command ends when the reporter does.
func (s system) startReporter(urls ...string) *exec.Cmd {
	s.t.Helper()
	s.write("/run/cloud-init/enabled", "")
	inRoot := strings.NewReplacer("/var/", s.root+"/var/", "/etc/", s.root+"/etc/", "/run/", s.root+"/run/",
		"/proc/", s.root+"/proc/", "TICK = 1", "TICK = 0.01", ".encode(), 5)", ".encode(), 600)")
	cmd := exec.CommandContext(s.t.Context(), "sh", "-c", inRoot.Replace(reportScript("task-1-3", urls))+"wait $!")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = cmd.Wait() })
	return cmd
}

func (s system) runReporter(urls ...string) {
	s.t.Helper()
	if err := s.startReporter(urls...).Wait(); err != nil {
		s.t.Fatalf("the reporter failed: %v", err)
	}
}

func (s system) finishCloudInit(errors ...string) {
	s.write("/run/cloud-init/result.json", `{"v1": {"errors": `+quoteAll(append([]string{}, errors...))+`}}`)
}

func TestReporterSendsKeysFirstAndTheResultOnce(t *testing.T) {
	t.Parallel()
	const keyFile = "/etc/ssh/ssh_host_ed25519_key.pub"
	s := newSystem(t, "")
	node := &reportSink{}
	address := node.listen(t)
	s.write(keyFile, "first")
	running := s.startReporter(address)
	if got := node.await(t, earlyPath); got.Get("pub_key_ed25519") != "first" || got.Has(wire.ResultField) {
		t.Errorf("got the early report %v, want the key and no result", got)
	}
	s.runReporter(address) // the vendor script, after the boot hook
	s.write(keyFile, "replaced")
	s.finishCloudInit()
	if err := running.Wait(); err != nil {
		t.Fatal(err)
	}
	s.runReporter(address) // a later boot
	if got := node.received(finalPath); len(got) != 1 || got[0].Get("pub_key_ed25519") != "replaced" {
		t.Errorf("got the final reports %v, want one with the replaced key", got)
	}
	if _, err := os.Stat(s.root + reporterDir); err == nil {
		t.Error("the reporter has not removed itself")
	}
}

func TestReporterSendsModuleNamesButNoMessages(t *testing.T) {
	t.Parallel()
	const (
		start   = "2026-01-01 10:00:00,000 - main.py[DEBUG]: instance task-1-3\n"
		warning = "2026-01-01 10:00:01,000 - util.py[WARNING]: "
		failure = warning + "Running module bootcmd (<SECRET>) failed\n"
		badYAML = warning + "Failed loading yaml blob. Invalid format at line 3 column 4: SECRET\n  in SECRET\n"
		merging = warning + "Failed at merging in cloud config part from part-001"
		empty   = merging + ": empty cloud config\n"
		hook    = start + warning + "Boothooks script /var/lib/cloud/instances/task-1-3/boothooks/"
	)
	var names, many []string
	for i := range wire.MaxFailedModules + 1 {
		names = append(names, fmt.Sprintf("m%02d", i))
		many = append(many, "('"+names[i]+"', OSError())")
	}
	for name, c := range map[string]struct {
		errors    []string
		log, want string
	}{
		"success":            {log: start, want: "ok"},
		"warning":            {log: start + warning + "SECRET\n", want: "warnings"},
		"failed module":      {errors: []string{"('scripts-user', RuntimeError('SECRET'))"}, want: "failed scripts_user"},
		"failed stage":       {errors: []string{"SECRET", "('SECRET', 'ü')"}, want: "failed"},
		"long name":          {errors: []string{"('" + strings.Repeat("m", 65) + "', OSError())"}, want: "failed"},
		"many modules":       {errors: many, want: "failed " + strings.Join(names[:wire.MaxFailedModules], " ")},
		"earlier boot":       {log: start + failure + "\x00\xff\n" + start, want: "failed bootcmd"},
		"log from the image": {log: failure + start, want: "ok"},
		"invalid YAML":       {log: start + badYAML + warning + "SECRET\n" + empty, want: "failed"},
		"failed merge":       {log: start + merging + "\n", want: "failed"},
		"vendor directory":   {log: start + warning + "skipping /var/lib/cloud/instance/scripts/vendor as its not executable\n", want: "ok"},
		"only comments":      {log: start + empty, want: "warnings"},
		"invalid template":   {log: start + warning + "Ignoring jinja template for part-001: SECRET\n", want: "failed"},
		"no header":          {log: start + warning + "Unhandled non-multipart (text/x-not-multipart) userdata: SECRET\n", want: "failed"},
		"user's boot hook":   {log: hook + "part-001 execution error\n", want: "failed"},
		"own boot hook":      {log: hook + "lpmos-grow execution error\n", want: "warnings"},
		"fs_setup":           {log: start + warning + "Failed during filesystem operation\nSECRET\n", want: "failed disk_setup"},
		"disk_setup":         {log: start + warning + "Failed partitioning operation\nSECRET\n" + merging, want: "failed disk_setup"},
		"missing mkfs":       {log: start + warning + "Cannot create fstype 'xfs'.  No mkfs.xfs command\n", want: "failed disk_setup"},
		"swap":               {log: start + warning + "failed to setup swap: SECRET\n", want: "failed mounts"},
	} {
		s := newSystem(t, "")
		node := &reportSink{}
		s.write("/var/log/cloud-init.log", c.log)
		s.finishCloudInit(c.errors...)
		s.runReporter(node.listen(t))
		if got := node.await(t, finalPath); outcome(got) != c.want || strings.Contains(got.Encode(), "SECRET") {
			t.Errorf("%s: got %v, want %q", name, got, c.want)
		}
	}
}

func TestReporterRetriesUntilAnOlderNodeTakesTheResult(t *testing.T) {
	t.Parallel()
	broken := &reportSink{status: func(string, int) int { panic(http.ErrAbortHandler) }}
	statuses := []int{http.StatusServiceUnavailable, http.StatusConflict, http.StatusNoContent}
	older := &reportSink{status: func(path string, attempt int) int {
		if path == earlyPath {
			return http.StatusNotFound
		}
		return statuses[min(attempt, len(statuses)-1)]
	}}
	s := newSystem(t, "")
	s.finishCloudInit()
	s.runReporter(broken.listen(t), older.listen(t))
	if got := len(older.received(finalPath)); got != len(statuses) {
		t.Errorf("got %d attempts, want %d", got, len(statuses))
	}
}

func TestTheSeedNamesEveryNode(t *testing.T) {
	t.Parallel()
	docs := documents(wire.Grant{PhoneHome: "http://a/up/x", PhoneAlso: []string{"http://b/up/x"}}, "")
	if want := "http://a/up/x\nhttp://b/up/x\n"; docs[PhoneHomeName] != want {
		t.Errorf("got %q, want %q", docs[PhoneHomeName], want)
	}
	script := archive(t, docs["vendor-data"])["text/x-shellscript"]
	if want := `["http://a/up/x","http://b/up/x"]`; !strings.Contains(script, want) {
		t.Errorf("want %s in\n%s", want, script)
	}
}
