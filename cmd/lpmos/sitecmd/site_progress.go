package sitecmd

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"time"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// commit has the node apply the site. It follows the steps meanwhile, because a node that dies cannot say how
// far it got.
func (a *applying) commit() (types.SiteReport, error) {
	ctx, stop := context.WithCancel(a.cmd.Context())
	defer stop()
	options := client.SiteOptions{Prune: a.prune, AllowRisky: a.allowRisky, RefuseRisky: a.refuseRisky, RisksHash: a.risksHash}
	options.RunID = rand.Text()
	lastSeen := make(chan types.SiteRun, 1)
	go func() { lastSeen <- a.follow(ctx, options.RunID) }()
	report, err := a.client.ApplySite(ctx, &a.source.Site, options)
	stop()
	run := <-lastSeen
	status := client.StatusOf(err)
	if err != nil && (status == 0 || status == http.StatusBadGateway || status == http.StatusGatewayTimeout) {
		return report, a.unanswered(err, run)
	}
	return report, err
}

// follow returns the last news of the run with this id, once the context has ended.
func (a *applying) follow(ctx context.Context, id string) (last types.SiteRun) {
	for {
		select {
		case <-ctx.Done():
			return last
		case <-time.After(50 * time.Millisecond):
		}
		run, err := a.client.SiteRun(ctx)
		if err == nil && run.ID == id {
			last = run
		}
	}
}

// unanswered returns an error with what is known about a run whose result never arrived. It does not wrap the cause,
// because the CLI would then print its standard message for that cause instead.
func (a *applying) unanswered(cause error, run types.SiteRun) error {
	what := cli.Unreachable(a.client, cause).Error()
	if a.cmd.Context().Err() != nil {
		what = "interrupted, but the node will finish any apply that already started"
	}
	progress := "the configuration may be partially applied"
	if run.Done > 0 {
		progress = fmt.Sprintf("at least %d of %d steps were applied", run.Done, run.Steps)
	}
	return &cli.Hinted{Err: fmt.Errorf("%s; %s", what, progress),
		Hint: "use --dry-run on any node to see the remaining changes, and run the same command again to apply them"}
}
