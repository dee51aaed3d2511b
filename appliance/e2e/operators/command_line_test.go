package operators

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/installcmd"
	"github.com/lpmos/lpmos/cmd/lpmos/machinecmd"
	"github.com/lpmos/lpmos/cmd/lpmos/sitecmd"
	"github.com/lpmos/lpmos/ui/api/client"
)

var commands = map[string]func(*cli.Node) *cobra.Command{
	"install": installcmd.InstallCommand, "reinstall": installcmd.ReinstallCommand, "machine": machinecmd.MachineCommand, "apply": sitecmd.ApplyCommand,
}

// run is one run of a command, and its connection to the node.
type run struct {
	w  *world
	by person

	stdout, stderr bytes.Buffer
	err            error
	answers        map[string][]byte // the last one to each request that was accepted, such as "POST /batches"
}

// lpmos runs a real command in this process. The world goes on if the command waits.
func (w *world) lpmos(p person, stdin string, args ...string) *run {
	r := &run{w: w, by: p, answers: map[string][]byte{}}
	root := &cobra.Command{Use: "lpmos", SilenceUsage: true, SilenceErrors: true}
	node := &cli.Node{Root: root}
	node.Connected, _ = client.New(cli.DefaultNode, &http.Client{Transport: r}) // the address is sound, and never dialled
	root.PersistentFlags().BoolVar(&node.JSON, "json", false, "")
	root.AddCommand(commands[args[0]](node))
	root.SetArgs(args)
	root.SetIn(strings.NewReader(stdin))
	root.SetOut(&r.stdout)
	root.SetErr(&r.stderr)

	w.say("%s: lpmos %s %s", p.name, strings.Join(args, " "), stdin)
	w.mu.Unlock()
	r.err = root.ExecuteContext(w.ctx)
	w.mu.Lock()
	if r.err != nil {
		w.say("    error: %v", r.err)
	}
	return r
}

func (r *run) RoundTrip(request *http.Request) (*http.Response, error) {
	r.w.mu.Lock()
	defer r.w.mu.Unlock()
	if request.Body == nil { // a server's requests always have one
		request = request.Clone(request.Context())
		request.Body = http.NoBody
	}
	answer := r.w.serve(r.by, request)
	if answer.Code < http.StatusBadRequest {
		r.answers[request.Method+" "+strings.TrimPrefix(request.URL.Path, "/api/v1")] = answer.Body.Bytes()
	}
	return answer.Result(), nil
}

// received decodes what the command was last told in answer to a request, and reports whether there was any.
func (r *run) received(request string, out any) bool {
	return json.Unmarshal(r.answers[request], out) == nil
}
