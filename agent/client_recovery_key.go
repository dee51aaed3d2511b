package agent

import (
	"context"
	"errors"

	"github.com/lpmos/lpmos/agent/wire"
)

// RecoveryKey asks until a node that has quorum answers.
func (c *client) RecoveryKey(ctx context.Context, taskID string, generation uint64) (string, error) {
	var answer wire.RecoveryKeyResponse
	request := wire.RecoveryKeyRequest{TaskID: taskID, Generation: generation}
	err := c.withSession(ctx, query{method: "POST", path: wire.RecoveryKeyPath, body: request, into: &answer, limit: requestTime})
	var refused *refusal
	if errors.As(err, &refused) {
		return "", &wire.TaskError{Code: wire.CodeInternal, Message: "the node cannot provide the recovery key: " + refused.Error()}
	}
	return answer.Key, wrap("request the recovery key", err)
}
