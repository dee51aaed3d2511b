package planner

import (
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
)

// securePairing has a valid chain of shim, GRUB and kernel. Package images tests real signatures.
type securePairing struct {
	*pairing
	keys               *wire.SecureBootKeys
	chain              *wire.BootChain
	shim, grub, kernel *wire.BootProgram
}

func keysOf(names ...string) (list wire.KeyList) {
	for _, name := range names {
		list.Keys = append(list.Keys, wire.BootKey{Name: name, Key: []byte(name)})
	}
	return list
}

func signedBy(name string) []wire.BootSignature {
	return []wire.BootSignature{{Chain: keysOf(name).Keys, Issuer: name}}
}

func newSecurePairing() securePairing {
	program := func(name, signer string) wire.BootProgram {
		return wire.BootProgram{Path: name, Hash: []byte(name + " hash"), Signatures: signedBy(signer),
			SBAT: []wire.SBATEntry{{Component: name, Generation: 5}}}
	}
	chain := &wire.BootChain{
		Bootloaders: []wire.BootProgram{program("shim", microsoft2011), program("grub", "Distro")},
		Kernels:     []wire.BootProgram{program("linux", "Distro")},
		Shim:        &wire.ShimPolicy{Trusted: keysOf("Distro")},
	}
	p := newPairing()
	p.facts.BootChain = chain
	p.inv.Firmware.SecureBoot = true
	p.inv.SecureBootKeys = &wire.SecureBootKeys{DB: keysOf(microsoft2011), MOK: keysOf(agentKernelCA, "Owner")}
	p.inv.SBATLevel = &wire.SBATLevel{Date: "2025", Minimum: slices.Concat(chain.Bootloaders[0].SBAT, chain.Bootloaders[1].SBAT)}
	return securePairing{p, p.inv.SecureBootKeys, chain, &chain.Bootloaders[0], &chain.Bootloaders[1], &chain.Kernels[0]}
}

func TestEachSecureBootLinkIsChecked(t *testing.T) {
	t.Parallel()
	const will, willNot, unknown = finding.WillComeBack, finding.WillNotComeBack, finding.CouldNotTell
	type pair = securePairing
	hashOf := func(p *wire.BootProgram) []byte { return p.Hash[:wire.HashPrefixBytes] }
	olderImage := func(signers ...string) func(pair) {
		return func(p pair) {
			p.facts.BootChain = nil
			p.facts.LoaderSigners = signers
			p.inv.BootKeys = []string{microsoft2011, "Own"}
		}
	}
	for _, c := range []struct {
		name, verdict, says string
		change              func(pair)
	}{
		{"valid", will, "", func(pair) {}},
		{"unsigned shim", willNot, "shim in image os: it is not signed", func(p pair) { p.shim.Signatures = nil }},
		{"unsigned GRUB", willNot, "grub in image os: it is not signed", func(p pair) { p.grub.Signatures = nil }},
		{"Secure Boot off", will, "", func(p pair) { p.shim.Signatures = nil; p.inv.Firmware.SecureBoot = false }},
		{"no GRUB", willNot, "missing", func(p pair) { p.chain.Missing = "grub"; p.inv.Firmware.SecureBoot = false }},
		{"firmware ignores MOK", willNot, "firmware's db", func(p pair) { p.shim.Signatures = signedBy("Owner") }},
		{"same name, other key", willNot, "firmware's db", func(p pair) { p.keys.DB.Keys[0].Key = []byte("other") }},
		{"kernel by MOK", will, "", func(p pair) { p.kernel.Signatures = signedBy("Owner") }},
		{"kernel by db", will, "", func(p pair) { p.kernel.Signatures = signedBy(microsoft2011) }},
		{"kernel by hash", will, "", func(p pair) { p.kernel.Signatures = nil; p.keys.MOK.Hashes = hashOf(p.kernel) }},
		{"kernel by a stranger", willNot, "signed by Eve", func(p pair) { p.kernel.Signatures = signedBy("Eve") }},
		{"CA of the agent's shim", unknown, "MokList", func(p pair) { p.kernel.Signatures = signedBy(agentKernelCA) }},
		{"unverifiable", unknown, "MD5", func(p pair) { *p.kernel = wire.BootProgram{Unchecked: "MD5"} }},
		{"hash in dbx", willNot, "revoked by the firmware's dbx", func(p pair) { p.keys.DBX.Hashes = hashOf(p.shim) }},
		{"CA in dbx", willNot, "revoked by the firmware's dbx", func(p pair) { p.keys.DBX = keysOf("Distro") }},
		{"unread dbx", unknown, "completely; try the image", func(p pair) { p.keys.DBX.Incomplete = true }},
		{"revoked by shim", willNot, "revoked by the image's shim", func(p pair) { p.chain.Shim.Revoked.Hashes = hashOf(p.kernel) }},
		{"in MokListX", unknown, "MokListX", func(p pair) { p.keys.MOKX.Hashes = hashOf(p.kernel) }},
		{"old shim", willNot, "requires shim,5", func(p pair) { p.shim.SBAT[0].Generation = 4 }},
		{"old GRUB", willNot, "requires grub,5", func(p pair) { p.grub.SBAT[0].Generation = 4 }},
		{"GRUB without SBAT", willNot, ".sbat", func(p pair) { p.grub.SBAT = nil }},
		{"kernel without SBAT", will, "", func(p pair) { p.kernel.SBAT = nil }},
		{"shim raises the level", willNot, "level 2026", func(p pair) {
			p.chain.Shim.Level = &wire.SBATLevel{Date: "2026", Minimum: []wire.SBATEntry{{Component: "grub", Generation: 6}}}
		}},
		{"no level", unknown, "SBAT level", func(p pair) { p.inv.SBATLevel = nil }},
		{"unknown menu", unknown, "(odd menu)", func(p pair) { p.chain.Unchecked = "odd menu" }},
		{"empty chain", unknown, "traced", func(p pair) { *p.chain = wire.BootChain{} }},
		{"one bad kernel of two", unknown, "which kernel", func(p pair) {
			p.chain.Kernels = append(p.chain.Kernels, wire.BootProgram{})
		}},
		{"older agent", unknown, "network boot the machine", func(p pair) { p.inv.SecureBootKeys = nil }},
		{"older import", unknown, "upgrade all nodes", olderImage(microsoft2011)},
		{"older import, enrolled key", unknown, "upgrade all nodes", olderImage("Own")},
		{"older import, unsigned", willNot, "bootloader in image os is not signed", olderImage()},
		{"older import, no shim", willNot, "does not trust", olderImage(agentKernelCA)},
		{"older import, CA of 2023", willNot, "CA 2023", olderImage("Microsoft UEFI CA 2023")},
	} {
		p := newSecurePairing()
		c.change(p)
		plan, said := p.plan()
		hasVerdict := slices.ContainsFunc(plan.Findings, func(f wire.Finding) bool { return f.Kind == c.verdict })
		if !hasVerdict || !strings.Contains(said, c.says) {
			t.Errorf("%s: want %s and %q in\n%s", c.name, c.verdict, c.says, said)
		}
	}
}
