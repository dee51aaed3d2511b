package operators

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"path"
	"regexp"
	"slices"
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
	"batch": installcmd.BatchCommand, "task": installcmd.TaskCommand, "erase": installcmd.EraseCommand,
}

// run is one run of a command, and its connection to the node.
type run struct {
	w  *world
	by person
	// meanwhile, if set, runs after the command has shown its review and before it sends the change.
	meanwhile func()

	stdout, stderr bytes.Buffer
	err            error
	answers        map[string][]byte // the last one to each request that was accepted, such as "POST /batches"
}

// lpmos runs a real command in this process. The world goes on if the command waits.
func (w *world) lpmos(p person, stdin string, args ...string) *run {
	return (&run{w: w, by: p}).execute(stdin, args)
}

var confirmHint = regexp.MustCompile(`--confirm \d+`)

// lpmosConfirming is lpmos for a person who confirms whatever is asked. Prompts need a terminal, so the command
// is repeated with the flag that it suggests. meanwhile, if set, is what happens before the person answers.
func (w *world) lpmosConfirming(p person, args []string, meanwhile func()) *run {
	out := (&run{w: w, by: p, meanwhile: meanwhile}).execute("", args)
	hinted, hasHint := errors.AsType[*cli.Hinted](out.err)
	if !hasHint || !confirmHint.MatchString(hinted.Hint) {
		return out
	}
	args = slices.Concat(args, strings.Fields(confirmHint.FindString(hinted.Hint)))
	return (&run{w: w, by: p, meanwhile: out.meanwhile}).execute("", args)
}

func (r *run) execute(stdin string, args []string) *run {
	w, p := r.w, r.by
	r.answers = map[string][]byte{}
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
	if r.meanwhile != nil && isChange(request) {
		r.meanwhile()
		r.meanwhile = nil
		r.w.say("%s confirms: %s %s", r.by.name, request.Method, request.URL.Path)
		request = request.WithContext(r.w.ctx) // the time at the prompt counts toward no timeout
	}
	answer := r.w.serve(r.by, request)
	if answer.Code < http.StatusBadRequest {
		r.answers[request.Method+" "+strings.TrimPrefix(request.URL.Path, "/api/v1")] = answer.Body.Bytes()
	}
	return answer.Result(), nil
}

func isChange(request *http.Request) bool {
	changes := []string{"return", "batches", "actions", "power"} // reviews are POST requests too
	if request.Method != http.MethodPost || !slices.Contains(changes, path.Base(request.URL.Path)) {
		return false
	}
	body, _ := io.ReadAll(request.Body) // it is in memory
	request.Body = io.NopCloser(bytes.NewReader(body))
	return !bytes.Contains(body, []byte(`"dry_run":true`))
}

// received decodes what the command was last told in answer to a request, and reports whether there was any.
func (r *run) received(request string, out any) bool {
	return json.Unmarshal(r.answers[request], out) == nil
}
