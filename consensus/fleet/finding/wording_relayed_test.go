package finding

import (
	"regexp"
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestNoRelayedRefusalAdvisesANetworkBoot(t *testing.T) {
	t.Parallel()
	needsNode := regexp.MustCompile(`lpmos erase|network boot|boot profile|with a profile|--restart`)
	// These belong to an erase, a profile or a reinstall, or are warnings about an outdated agent or inventory.
	exempt := []string{"agent_cannot_keep_root", "empty_first", "hardware_unknown", "hidden_not_asked",
		"installer_may_rename_group", "may_hold_old_seed",
		"namespaces_unknown", "no_kexec_in_old_agent", "no_namespace_not_reached", "offers_unknown",
		"remapped_nvme_not_reached", "sbat_level_unknown", "secure_boot_keys_unknown", "seed_with_old_agent",
		"subsystem_unknown", "too_many_profile_disks", "volumes_with_old_agent"}
	for kind := range current {
		f := wire.Finding{Kind: "lockout", Because: []wire.Finding{{Kind: kind}}}
		MarkRelayed(&f)
		if needsNode.MatchString(WayOn(f)) && !slices.Contains(exempt, kind) {
			t.Errorf("%s advises %q; add it to relayedSteps", kind, WayOn(f))
		}
	}
	for kind := range relayedSteps {
		if current[kind] == "" {
			t.Errorf("%s has a relayed step but no sentence", kind)
		}
	}
}
