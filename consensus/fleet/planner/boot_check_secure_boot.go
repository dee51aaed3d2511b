package planner

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/sbat"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// bootChainSupport grades the way from UEFI firmware to the image's kernel by its worst link. Under Secure Boot, a
// link that could not be checked is uncertain.
func bootChainSupport(inv *wire.Inventory, img *planning.Image) support {
	f := img.Facts
	switch {
	case f == nil || !f.UEFI || inv.Firmware.Mode == "bios":
		return support{}
	case f.BootChain != nil && f.BootChain.Missing != "":
		return support{unsupported, found("second_stage_missing", "image", img.Name, "file", f.BootChain.Missing)}
	case !inv.Firmware.SecureBoot:
		return support{}
	case f.BootChain == nil || inv.SecureBootKeys == nil:
		return supportBySignerNames(inv, img)
	}
	return chainCheck{inv: inv, chain: f.BootChain, image: img.Name}.grade()
}

// bootChainRefused says why the firmware will not get to the image's kernel, or returns nil.
func bootChainRefused(inv *wire.Inventory, img *planning.Image) *wire.Finding {
	s := bootChainSupport(inv, img)
	if s.grade != unsupported {
		return nil
	}
	return s.why
}

// chainCheck applies the rules of the firmware (UEFI 2.10, chapter 32) and of shim to a boot chain.
type chainCheck struct {
	inv   *wire.Inventory
	chain *wire.BootChain
	image string
}

func (c chainCheck) grade() support {
	var links []support
	for i, p := range c.chain.Bootloaders {
		verifier := c.chain.Shim
		if i == 0 {
			verifier = nil
		}
		links = append(links, c.revocation(p, verifier), c.trust(p, verifier), c.generation(p))
		// A kernel may lack SBAT data, but not the program that shim itself starts.
		if i == 1 && c.enforcesSBAT() && len(p.SBAT) == 0 && p.Unchecked == "" {
			links = append(links, c.refused(p, found("link_without_sbat")))
		}
	}
	switch {
	case c.chain.Unchecked != "" || len(c.chain.Bootloaders) == 0:
		why := found("chain_unchecked", "image", c.image, "note", c.chain.Unchecked)
		links = append(links, support{uncertain, why}.with(found("try_one_machine")))
	case c.chain.NeedsShim:
		links = append(links, support{uncertain, found("grub_without_shim", "image", c.image)})
	case len(c.chain.Kernels) > 0:
		links = append(links, c.kernels())
	}
	return slices.MaxFunc(links, byGrade)
}

// kernels gives a definite grade only if it holds for every kernel that the bootloader may choose.
func (c chainCheck) kernels() support {
	var all []support
	for _, p := range c.chain.Kernels {
		checks := []support{c.revocation(p, c.chain.Shim), c.trust(p, c.chain.Shim), c.generation(p)}
		all = append(all, slices.MaxFunc(checks, byGrade))
	}
	worst := slices.MaxFunc(all, byGrade)
	if worst.grade == unsupported && slices.MinFunc(all, byGrade).grade != unsupported {
		return support{uncertain, found("kernel_choice_unknown", "because", worst.why)}
	}
	return worst
}

// revocation looks for a program in the deny lists. shim is nil if the firmware verifies the program.
func (c chainCheck) revocation(p wire.BootProgram, shim *wire.ShimPolicy) support {
	keys := c.inv.SecureBootKeys
	switch {
	case listCovers(keys.DBX, p):
		return c.refused(p, found("link_revoked", "list", "the firmware's dbx"))
	case shim != nil && listCovers(shim.Revoked, p):
		return c.refused(p, found("link_revoked", "list", "the image's shim"))
	case shim != nil && listCovers(keys.MOKX, p):
		return c.doubted(p, found("mok_entry_doubtful", "list", "MokListX"))
	case keys.DBX.Incomplete:
		return c.doubted(p, found("key_list_incomplete", "list", "the firmware's dbx"))
	case shim != nil && (shim.Revoked.Incomplete || keys.MOKX.Incomplete):
		return c.doubted(p, found("key_list_incomplete", "list", "shim's revocation lists"))
	}
	return support{}
}

// trust looks for a program in the allow lists. shim is nil if the firmware verifies the program.
func (c chainCheck) trust(p wire.BootProgram, shim *wire.ShimPolicy) support {
	keys := c.inv.SecureBootKeys
	switch {
	case listCovers(keys.DB, p):
		return support{}
	case shim != nil && (listCovers(shim.Trusted, p) || listCovers(enrolledByOwner(c.inv), p)):
		return support{}
	case shim != nil && listCovers(keys.MOK, p):
		return c.doubted(p, found("mok_entry_doubtful", "list", "MokList"))
	case p.Unchecked != "":
		return c.doubted(p, found("link_unreadable", "note", p.Unchecked))
	case len(p.Signatures) == 0 && p.Modified:
		return c.refused(p, found("link_modified"))
	case len(p.Signatures) == 0:
		return c.refused(p, found("link_unsigned"))
	case keys.DB.Incomplete:
		return c.doubted(p, found("key_list_incomplete", "list", "the firmware's db"))
	case shim == nil:
		return c.refused(p, found("link_not_in_db", "signers", signerNames(p)))
	case shim.Trusted.Incomplete || keys.MOK.Incomplete || len(keys.MOK.Keys) == 0:
		return c.doubted(p, found("key_list_incomplete", "list", "the keys that shim trusts"))
	}
	return c.refused(p, found("link_not_trusted_by_shim", "signers", signerNames(p)))
}

// enforcesSBAT is false without shim, since firmware knows nothing of SBAT, and for a shim from before SBAT.
func (c chainCheck) enforcesSBAT() bool {
	return c.chain.Shim != nil && len(c.chain.Bootloaders) > 0 && len(c.chain.Bootloaders[0].SBAT) > 0
}

// generation compares a program with the SBAT level that the machine has once the image's shim has started.
func (c chainCheck) generation(p wire.BootProgram) support {
	if !c.enforcesSBAT() {
		return support{}
	}
	ofShim := c.chain.Shim.Level
	level := cmp.Or(c.inv.SBATLevel, &wire.SBATLevel{})
	if ofShim != nil && ofShim.Date > level.Date {
		level = ofShim
	}
	entry, required, revoked := sbat.Revoked(p.SBAT, level)
	switch {
	case revoked:
		return c.refused(p, found("link_below_sbat_level", "component", entry.Component, "generation", entry.Generation,
			"level", level.Date, "required", required))
	case c.inv.SBATLevel == nil:
		return support{uncertain, found("sbat_level_unknown")}
	}
	return support{}
}

func (c chainCheck) refused(p wire.BootProgram, why *wire.Finding) support {
	return support{unsupported, found("link_refused", "image", c.image, "file", p.Path, "because", why)}
}

func (c chainCheck) doubted(p wire.BootProgram, why *wire.Finding) support {
	doubt := found("link_unchecked", "image", c.image, "file", p.Path, "because", why)
	return support{uncertain, doubt}.with(found("try_one_machine"))
}

func signerNames(p wire.BootProgram) string {
	var names []string
	for _, s := range p.Signatures {
		name := s.Issuer
		if len(s.Chain) > 1 { // the signer's own CA is what gets enrolled, not the root above it
			name = s.Chain[1].Name
		}
		names = append(names, cmp.Or(name, "an unnamed CA"))
	}
	return strings.Join(slices.Compact(names), " and ")
}
