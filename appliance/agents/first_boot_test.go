package agents

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func (r *rig) wantReport(path, form string, status int, entries uint64) {
	r.t.Helper()
	before := r.c.index
	code, body := r.raw("POST", "", "/up/"+path, []byte(form))
	if code != status || r.c.index-before != entries {
		r.t.Fatalf("%s: status %d and %d entries, want %d and %d: %s", path, code, r.c.index-before, status, entries, body)
	}
}

func TestUserDataIsReportedInTwoSteps(t *testing.T) {
	r := newRig(t)
	r.fastInstalling()("")
	r.propose(fleet.RaiseLevel{Level: fleet.LevelObserved})
	r.wantReport("token-2/started", "", http.StatusNotFound, 0)
	r.wantReport("token-1/started", "result=ok", http.StatusNoContent, 1)
	r.wantReport("token-1/started", "", http.StatusNoContent, 0)
	r.wantFastBoot(fleet.FastBootRunning)

	cutShort := io.MultiReader(strings.NewReader("hostname=web-1"), iotest.ErrReader(io.ErrUnexpectedEOF))
	r.s.Handler().ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/up/token-1", cutShort))
	if got := r.task("t-1"); got.CameUp != nil || got.FirstBoot.Result != fleet.UserDataRunning {
		t.Fatalf("got came_up %+v and %+v, want user data that is running", got.CameUp, got.FirstBoot)
	}

	r.wantReport("token-1", "result=failed&failed=runcmd&failed=a+message&failed=runcmd&failed=", http.StatusNoContent, 1)
	if got := r.task("t-1"); got.CameUp == nil || !slices.Equal(got.FirstBoot.FailedModules, []string{"runcmd"}) {
		t.Errorf("got came_up %+v and %+v, want a failure of runcmd", got.CameUp, got.FirstBoot)
	}
}

func TestUserDataReportsWaitForQuorum(t *testing.T) {
	r := newRig(t)
	complete := r.fastInstalling()
	r.propose(fleet.RaiseLevel{Level: fleet.LevelObserved})
	r.cut(true)
	complete("")
	r.wantReport("token-1/started", "", http.StatusNoContent, 0)
	r.wantReport("token-1", "result=failed", http.StatusNoContent, 0)
	r.rejoin()
	if got := r.task("t-1").FirstBoot; got == nil || got.Result != fleet.UserDataFailed || got.StartedAt.IsZero() {
		t.Errorf("got %+v, want both reports", got)
	}
}

func FuzzUserDataResult(f *testing.F) {
	f.Add("result=failed&failed=scripts_user&failed=%3Cb%3E&failed=a%0A")
	f.Add("result=running&failed=" + strings.Repeat("x", 65))
	f.Add("result=failed&failed=" + strings.Join(strings.Split("abcdefghijklmnopq", ""), "&failed="))
	f.Fuzz(func(t *testing.T, body string) {
		form, _ := url.ParseQuery(body)
		result, failed := resultIn(form)
		if result == fleet.UserDataRunning || len(failed) > wire.MaxFailedModules {
			t.Errorf("got result %q with %d modules", result, len(failed))
		}
		for _, name := range failed {
			if name == "" || len(name) > wire.MaxModuleNameBytes || url.QueryEscape(name) != name {
				t.Errorf("%q passes for a module name", name)
			}
		}
	})
}
