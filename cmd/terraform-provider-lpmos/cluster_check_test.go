package main

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	tf "github.com/hashicorp/terraform-plugin-framework/types"
)

func TestAllowLockoutIsSentAndReplacesNoMachine(t *testing.T) {
	t.Parallel()
	allowed := machine{AllowLockout: tf.BoolValue(true)}
	if !allowed.request().Install.AllowLockout || (machine{}).checkRequest().Install.AllowLockout {
		t.Error("want allow_lockout in the request exactly if it is set")
	}
	if changed := (machine{}).replacedBy(allowed); len(changed) > 0 {
		t.Errorf("got a replacement because of %v, want none", changed)
	}
}

func TestALoginThatIsKnownAfterApplyFailsNoPlan(t *testing.T) {
	t.Parallel()
	for name, m := range map[string]machine{
		"ssh_keys":  {SSHKeys: tf.ListValueMust(tf.StringType, []attr.Value{tf.StringUnknown()})},
		"user_data": {UserData: tf.StringUnknown()},
	} {
		if !m.checkRequest().Install.AllowLockout || m.request().Install.AllowLockout {
			t.Errorf("%s is unknown: want the override in the plan's check, and not in the allocation", name)
		}
	}
}
