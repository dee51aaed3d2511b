package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// The link test is limited in time and size, because a whole rack runs it against one node at once.
const (
	linkTime      = 5 * time.Second
	linkTransfer  = 8 << 20
	linkTransfers = 8
	// A single transfer that breaks off may be the node's fault.
	brokenTransfers = 2
)

// errBrokeOff marks a transfer that the node had begun.
var errBrokeOff = errors.New("transfer interrupted")

// tryLink reads from the node for up to limit. A slow link is not a bad one, since other machines
// share the node's. TLS sees to it that damaged bytes break a transfer off.
func (c *client) tryLink(ctx context.Context, limit time.Duration) wire.Trial {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var trial wire.Trial
	var failed error
	broken, began := 0, time.Now()
	for range linkTransfers {
		n, err := c.transfer(ctx)
		trial.Bytes += uint64(n)
		if ctx.Err() != nil {
			break
		}
		if err != nil {
			failed = err
			if !errors.Is(err, errBrokeOff) {
				break
			}
			broken++
		}
	}
	trial.BytesPerSecond = uint64(float64(trial.Bytes) / max(time.Since(began), time.Microsecond).Seconds())
	switch {
	case broken >= brokenTransfers:
		trial.Grade, trial.Reason = wire.GradeBad, fmt.Sprintf("%d transfers from the node broke off", broken)
	case failed != nil && trial.Bytes < linkTransfer:
		trial.Grade, trial.Reason = wire.GradeUnknown, "failed to download test data from the node ("+failed.Error()+")"
	case trial.Bytes == 0:
		trial.Grade, trial.Reason = wire.GradeUnknown, "no data was received from the node during the test"
	default:
		trial.Grade = wire.GradeGood
	}
	return trial
}

func (c *client) transfer(ctx context.Context) (int64, error) {
	resp, err := c.http.Do(ctx, c.cfg.Key, "GET", c.base()+"/api/v1/agent/check/bytes?count="+strconv.Itoa(linkTransfer), nil)
	if err != nil {
		return 0, err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != 200 {
		return 0, failure(resp)
	}
	n, err := io.Copy(io.Discard, resp.Body)
	if err != nil {
		return n, fmt.Errorf("%w: %w", errBrokeOff, err)
	}
	return n, nil
}
