package installcmd

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestTaskAdvisesAnotherDiskUnlessTheAgentHas(t *testing.T) {
	t.Parallel()
	for failure, want := range map[*wire.TaskError]bool{
		{Code: wire.CodeDiskError, Message: "disk sdb is write-protected"}:                 true,
		{Code: wire.CodeDiskError, Message: "disk sdb (serial replaced-1) cannot be read"}: true,
		{Code: wire.CodeDiskError, Message: "disk sdb is failing; swap it", Replace: true}: false,
		{Code: wire.CodeImageError, Message: "the node cannot provide the image"}:          false,
	} {
		var out strings.Builder
		showTask(&out, types.Task{Error: failure}, false)
		if strings.Contains(out.String(), "replace the disk or choose another one") != want {
			t.Errorf("%+v: the advice should be there: %t\n%s", failure, want, &out)
		}
	}
}

func TestAFailedTaskShowsItsLastCommandsAndHowToReportThem(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	showTask(&out, types.Task{MachineName: "web-1", Error: &wire.TaskError{Trace: []string{"sda: flush: errno 5", "kernel: I/O error"}}}, false)
	for _, want := range []string{"sda: flush: errno 5", "kernel: I/O error", "lpmos machine record web-1"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is not in\n%s", want, &out)
		}
	}
}
