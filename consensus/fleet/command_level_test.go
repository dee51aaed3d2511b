package fleet

import (
	"slices"
	"strings"
	"testing"
)

func TestEveryCommandThatTheFirstReleaseLacksHasALevel(t *testing.T) {
	released := strings.Fields(`
		put_node put_image delete_image report_machine leave_agent note_displaced serve_boot create_task decide_task
		start_install advance finish_install report_up cancel_task retry_task delete_task settle_question delete_machine
		put_cluster raise_epoch create_token redeem_token seat_node remove_node note_leader claim_pool yield_pool take_pool
		put_policy protect_machine lapse_approval put_grant_key release_hold assign_address put_profile delete_profile ask_boot
		cancel_boot lapse_boot take_boot put_user change_user delete_user create_session touch_session end_session
		create_api_token delete_api_token create_code redeem_setup redeem_login note_failed_logins`)
	for name, body := range bodies {
		if slices.Contains(released, name) != (LevelOf(body) == 0) {
			t.Errorf("%s has level %d: a new command belongs to the newest level, or it stops every older node of a cluster", name, LevelOf(body))
		}
	}
}
