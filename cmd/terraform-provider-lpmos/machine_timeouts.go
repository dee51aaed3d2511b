package main

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	tf "github.com/hashicorp/terraform-plugin-framework/types"
)

// installTime is how long a machine may take to come free, be installed and come up, unless a timeout is set.
const installTime = 6 * time.Hour

func timeoutsBlock() schema.SingleNestedBlock {
	optional := func(text string) schema.Attribute { return schema.StringAttribute{Optional: true, Description: text} }
	return schema.SingleNestedBlock{Description: "Operation timeouts, such as 45m or 2h.", Attributes: map[string]schema.Attribute{
		"create": optional("How long to wait for the OS to boot. The default is 6h."),
		"read":   optional("How long to wait for a refresh."),
		"update": optional("How long to wait for an expiry change."),
		"delete": optional("How long to wait for the erase. The default is no limit."),
	}}
}

// timeout returns 0 if none is set for the operation.
func (m machine) timeout(operation string) (time.Duration, error) {
	value, _ := m.Timeouts.Attributes()[operation].(tf.String)
	if value.ValueString() == "" {
		return 0, nil
	}
	limit, err := time.ParseDuration(value.ValueString())
	if err != nil || limit <= 0 {
		return 0, fmt.Errorf("%s is not a positive duration; use a value such as 90s, 45m or 2h", value)
	}
	return limit, nil
}

func (m machine) withTimeout(ctx context.Context, operation string) (context.Context, context.CancelFunc) {
	limit, _ := m.timeout(operation) // ValidateConfig has read it
	if limit == 0 && operation == "create" {
		limit = installTime
	}
	if limit == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeoutCause(ctx, limit, fmt.Errorf("%s timed out after %s", operation, limit))
}
