package operators

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// follower is one run of the real command with --follow: its connection, its terminal and the person in front of it.
type follower struct {
	*afternoon
	by        person
	root      *cobra.Command
	ctx       context.Context
	stop      context.CancelFunc
	isRunning bool
	endedAt   time.Time

	limit int
	end   time.Time
	taken map[string]bool // by machine ID

	keyboard  chan string
	line      string           // the unfinished last line of the screen
	planned   types.ReviewRow  // in the last review of a single machine
	displayed *types.ReviewRow // on the screen, and not answered yet
	confirmed *types.ReviewRow // its name has been typed
	isTyping  bool
}

func (a *afternoon) startFollower(command string) {
	within := a.between(2*time.Minute, 6*time.Minute).Round(time.Second)
	f := &follower{afternoon: a, by: a.human(), limit: 1 + a.random.IntN(4), end: time.Now().Add(within), isRunning: true,
		taken: map[string]bool{}, keyboard: make(chan string, 100)}
	f.ctx, f.stop = context.WithCancel(a.ctx)
	args := []string{command}
	if command == "install" {
		args = append(args, pick(a.world, [][]string{nil, {"--erase-data", "--names=pc-{1..9}"}, {"--erase-data", "--disk=largest"}})...)
	}
	args = append(args, "--select", pick(a.world, []string{"*", "*", "state=discovered,erased,installed"}),
		fmt.Sprint("--follow=", f.limit), fmt.Sprint("--confirm=", f.limit), fmt.Sprint("--within=", within))
	if f.by.isAdmin() && !a.twoPeople && a.chance(50) {
		args = append(args, "--over-cap")
	}
	f.root = &cobra.Command{Use: "lpmos", SilenceUsage: true, SilenceErrors: true}
	node := &cli.Node{Root: f.root}
	node.Connected, _ = client.New(cli.DefaultNode, &http.Client{Transport: f}) // the address is valid, and never dialled
	f.root.AddCommand(commands[command](node))
	f.root.SetArgs(args)
	f.root.SetOut(f)
	f.root.SetErr(f)
	f.root.SetIn(strings.NewReader(""))
	var terminal *os.File
	if a.chance(65) {
		var err error
		terminal, err = os.Open("/dev/ptmx")
		if err != nil {
			a.fail("open a terminal: %v", err)
			return
		}
		f.root.SetIn(terminal)
	}
	a.followers = append(a.followers, f)
	a.say("%s: lpmos %s (terminal: %t)", f.by.name, strings.Join(args, " "), terminal != nil)
	a.controllers.Go(func() {
		err := f.root.ExecuteContext(f.ctx)
		_ = terminal.Close() // it may be nil
		a.mu.Lock()
		defer a.mu.Unlock()
		f.isRunning = false
		f.endedAt = time.Now()
		a.say("the command of %s ends: %v", f.by.name, err)
	})
	a.wait(time.Millisecond)
}

// Read is the keyboard.
func (f *follower) Read(b []byte) (int, error) {
	select {
	case line := <-f.keyboard:
		return copy(b, line+"\n"), nil
	case <-f.ctx.Done():
		return 0, io.EOF
	}
}

var namePrompt = regexp.MustCompile(`Type (\S+) to erase`)

// Write is the screen.
func (f *follower) Write(b []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	text := string(b)
	switch {
	case strings.Contains(text, "waiting for machines until"):
		// The command has seen its terminal. Reading from a real one would stop the simulated clock.
		f.root.SetIn(f)
	case strings.Contains(text, "ACTION"):
		f.displayed = new(f.planned)
		if f.chance(25) {
			f.after(f.between(time.Second, 10*time.Second), f.changeDisplayed)
		}
	case strings.Contains(text, "no terminal to confirm"):
		f.count(dataSkipped)
	case namePrompt.MatchString(text) && !f.isTyping:
		f.isTyping = true
		f.after(f.between(time.Second, 40*time.Second), f.answer)
	}
	lines := strings.Split(f.line+text, "\n")
	f.line = lines[len(lines)-1]
	for _, line := range lines[:len(lines)-1] {
		f.say("    %s sees: %s", f.by.name, line)
	}
	return len(b), nil
}

// answer is about the last review on the screen, which the command may have withdrawn by now.
func (f *follower) answer() {
	f.isTyping = false
	if f.displayed == nil {
		return
	}
	typed := pick(f.world, []string{"yes", "", fmt.Sprint(f.displayed.Disks)})
	switch {
	case f.chance(60):
		typed = f.displayed.Name
		f.confirmed, f.displayed = f.displayed, nil
	case f.chance(30):
		typed = "skip"
		f.displayed = nil
	}
	f.say("%s types %q", f.by.name, typed)
	f.keyboard <- typed
}

// changeDisplayed changes the disks that the person is reading about.
func (f *follower) changeDisplayed() {
	if f.displayed == nil {
		return
	}
	f.look(f.by)
	h := f.hostOf[f.displayed.MachineID]
	if h != nil && h.stage == inAgent {
		h.fillDisk()
		h.reenterAgent()
	}
}

func (f *follower) RoundTrip(request *http.Request) (*http.Response, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := request.Context().Err(); err != nil {
		return nil, err
	}
	var body []byte
	if request.Body != nil {
		body, _ = io.ReadAll(request.Body) // it is in memory
	}
	request = request.Clone(f.world.ctx)
	request.Body = io.NopCloser(bytes.NewReader(body))
	route := request.Method + " " + strings.TrimPrefix(request.URL.Path, "/api/v1")
	if route == "POST /batches" {
		return f.approve(request, body)
	}
	answer := f.serve(f.by, request)
	var review types.Review
	isOfOneMachine := route == "POST /batches/plan" && bytes.Contains(body, []byte(`"machines":[`))
	if isOfOneMachine && json.Unmarshal(answer.Body.Bytes(), &review) == nil && len(review.Machines) == 1 {
		f.planned = review.Machines[0]
	}
	return answer.Result(), nil
}

func (f *follower) approve(request *http.Request, body []byte) (*http.Response, error) {
	var asked types.NewBatch
	if err := json.Unmarshal(body, &asked); err != nil || len(asked.Plans) != 1 {
		f.fail("the command sends %s; want the approval of one machine", body)
		return nil, io.ErrUnexpectedEOF
	}
	f.look(f.by)
	h := f.hostOf[asked.Plans[0].MachineID]
	f.judgeAttempt(h, asked.Plans[0].MachineID)
	f.disturb(h)
	if err := f.world.ctx.Err(); err != nil {
		return nil, err
	}
	before := h.record()
	answer := f.serve(f.by, request)
	var b types.Batch
	if answer.Code == http.StatusCreated && json.Unmarshal(answer.Body.Bytes(), &b) == nil {
		f.judgeTaken(h, before, b.Machines[0].TaskID)
	} else if answer.Code == http.StatusPreconditionFailed {
		f.count(changeRefused)
	}
	return answer.Result(), nil
}
