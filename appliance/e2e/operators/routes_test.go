package operators

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/ui/api"
)

// routesWithMoves are milestones of the mixed sequences, so a full run fails if it has had no such request accepted.
var routesWithMoves = []string{
	"POST /tasks", "POST /tasks/{id}/cancel", "POST /batches", "POST /batches/{id}/approve", "POST /batches/{id}/cancel",
	"PUT /machines/{id}", "POST /machines/actions", "POST /machines/import",
	"POST /machines/{id}/protect", "POST /machines/{id}/boot", "POST /machines/{id}/power", "PUT /bmc-networks",
	"POST /machines/{id}/bios", "POST /raid-changes", "POST /raid-readings", "DELETE /machines/{id}/bmc-job",
	"PUT /pools/{name}", "POST /pools/{name}/approve", "POST /pools/{name}/allocate", "POST /machines/{id}/return",
	"PUT /policy", "PUT /presets/{name}", "POST /profiles", "POST /site/apply",
}

// routesWithRareMoves are accepted in less than a tenth of the sequences, so only a run of manyMixes demands them.
var routesWithRareMoves = []string{
	"PUT /tasks/{id}/approve", "POST /tasks/{id}/retry", "POST /tasks/{id}/scan", "DELETE /tasks/{id}",
	"POST /batches/{id}/reject", "POST /batches/{id}/pause", "POST /batches/{id}/resume", "POST /batches/{id}/skip",
	"DELETE /machines/{id}", "POST /machines/{id}/unprotect", "DELETE /machines/{id}/boot", "PUT /machines/{id}/bmc",
	"POST /machines/{id}/accept", "POST /machines/{id}/accept-user-data", "POST /machines/{id}/accept-missing-disks",
	"POST /machines/{id}/dismiss-power-failure", "POST /machines/{id}/extend", "POST /machines/{id}/reassign",
	"POST /machines/{id}/replace",
}

// routesWithoutMoves has every other route that is not a GET, by the reason why the mixed sequences need not reach it.
var routesWithoutMoves = map[string][]string{
	"it only reads, reviews or converts": {
		"POST /plan", "POST /batches/plan", "POST /batches/settings", "POST /batches/form",
		"POST /raid-changes/plan", "POST /pools/{name}/check",
		"POST /machines/lookup", "POST /machines/{id}/recording", "POST /machines/{id}/recovery-keys",
		"POST /bios-comparisons", "POST /firmware-comparisons", "POST /checks/csv", "POST /checks/table",
		"POST /catalog/check", "POST /catalog/choose", "POST /user-data/combine", "POST /user-data/split", "POST /backup/encrypted",
	},
	"another kind of sequence or a story in this package plays it": {
		"POST /agent-requests", "POST /machines/{id}/medium", "POST /machines/{id}/accept-silence", "DELETE /presets/{name}",
	},
	"the simulated agent always starts and reports true IDs, so holds and ID conflicts are rare; invariant 26 tries it if offered": {
		"POST /machines/{id}/release", "POST /tasks/{id}/release", "POST /machines/{id}/settle",
	},
	"the simulated agent and OS run no hardware check, storage report, permanent profile or takeover over SSH": {
		"POST /checks", "POST /machines/{id}/accept-storage", "PUT /machines/{id}/every-boot", "DELETE /machines/{id}/every-boot",
		"POST /takeover/survey", "POST /tasks/{id}/takeover", "POST /tasks/{id}/relayed-boot",
	},
	"it needs DHCP, which only TestRandomLeases simulates, below the API": {
		"POST /leases/{address}/release", "PUT /machines/{id}/address", "DELETE /machines/{id}/address",
		"POST /networks", "PATCH /networks/{address}/{bits}", "DELETE /networks/{address}/{bits}",
	},
	"it needs a network scan or IPMI, and the BMCs here are reached in process": {
		"POST /bmc-discoveries", "DELETE /bmc-discoveries/{id}", "POST /bmc-discoveries/{id}/confirm",
		"POST /bmc-discoveries/{id}/login", "POST /bmc-discoveries/{id}/passwords", "POST /machines/{id}/bmc/enable-ipmi",
	},
	"it needs the image store; TestRandomRollouts replaces an image by a command": {
		"POST /images", "DELETE /images/{name}", "POST /catalog/import", "POST /profile-files",
		"POST /unregistered-images/{digest}", "DELETE /unregistered-images/{digest}",
	},
	"it has no move yet; it changes a setting, and starts no work on a machine": {
		"DELETE /machines/{id}/bmc", "DELETE /bmc-networks", "DELETE /pools/{name}", "DELETE /profiles/{name}",
		"PUT /expectations/{name}", "DELETE /expectations/{name}", "DELETE /machines/{id}/accept",
		"POST /machines/{id}/complete-allocation",
	},
	"it changes the cluster's members, which the sequences reduce to lost leaders": {
		"POST /cluster/introduce", "POST /cluster/tokens", "POST /cluster/transfer", "DELETE /cluster/nodes/{id}",
		"POST /cluster/nodes/{id}/promote", "DELETE /cluster/nodes/{id}/promote", "POST /cluster/nodes/{id}/demote",
		"POST /cluster/nodes/{id}/renew",
	},
	"it is about signing in, and the people here are always signed in": {
		"POST /setup", "POST /setup-codes", "POST /session", "DELETE /session", "DELETE /sessions/{id}", "POST /login-links",
		"POST /me/password", "POST /users", "PATCH /users/{id}", "DELETE /users/{id}", "PUT /users/{id}/tie",
		"POST /tokens", "DELETE /tokens/{id}", "PUT /sso", "DELETE /sso", "POST /sso/check", "POST /sso/start", "POST /sso/finish",
		"POST /sso/tests", "PUT /sso/local-accounts",
	},
	"it only concerns notifications, and changes no machine": {
		"PUT /webhooks/{name}", "PATCH /webhooks/{name}", "DELETE /webhooks/{name}", "POST /webhooks/{name}/test",
		"POST /backup/failures", "POST /backup/scheduled",
	},
}

func routeMilestone(route string) milestone { return milestone("the API accepted " + route) }

// routesOf returns a mux that finds the pattern of a request to the server.
func routesOf(server *api.Server) *http.ServeMux {
	mux := http.NewServeMux()
	for pattern := range server.Routes() {
		mux.Handle(pattern, http.NotFoundHandler())
	}
	return mux
}

func TestEveryChangingRouteHasAMoveOrAReason(t *testing.T) {
	entries := map[string]int{}
	for _, route := range slices.Concat(routesWithMoves, routesWithRareMoves) {
		entries[route]++
	}
	for _, routes := range routesWithoutMoves {
		for _, route := range routes {
			entries[route]++
		}
	}
	var changing []string
	for pattern := range newSite(t).server.Routes() {
		if !strings.HasPrefix(pattern, http.MethodGet+" ") {
			changing = append(changing, strings.Replace(pattern, "/api/v1", "", 1))
		}
	}
	for _, route := range changing {
		if entries[route] != 1 {
			t.Errorf("%s has %d entries, want one among the routes with or without moves", route, entries[route])
		}
	}
	for route := range entries {
		if !slices.Contains(changing, route) {
			t.Errorf("%s has an entry, but the API has no such route", route)
		}
	}
}
