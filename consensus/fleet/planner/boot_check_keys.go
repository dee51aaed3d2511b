package planner

import (
	"bytes"
	"crypto/x509"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// listCovers reports whether a signature database has the program's hash, or a key behind one of its signatures.
func listCovers(list wire.KeyList, p wire.BootProgram) bool {
	for prefix := range slices.Chunk(list.Hashes, wire.HashPrefixBytes) {
		if len(prefix) == wire.HashPrefixBytes && bytes.HasPrefix(p.Hash, prefix) {
			return true
		}
	}
	for _, s := range p.Signatures {
		if slices.ContainsFunc(list.Keys, func(k wire.BootKey) bool { return anchors(k, s) }) {
			return true
		}
	}
	return false
}

// anchors reports whether a key is in a signature's chain or has certified its end. Like firmware, it ignores expiry.
func anchors(k wire.BootKey, s wire.BootSignature) bool {
	for _, link := range s.Chain {
		if link.Name == k.Name && bytes.Equal(link.Key, k.Key) {
			return true
		}
	}
	if k.Name != s.Issuer {
		return false
	}
	key, err := x509.ParsePKIXPublicKey(k.Key)
	if err != nil {
		return false
	}
	last, err := x509.ParseCertificate(s.Certificate)
	if err != nil {
		return false
	}
	issuer := x509.Certificate{PublicKey: key}
	return issuer.CheckSignature(last.SignatureAlgorithm, last.RawTBSCertificate, last.Signature) == nil
}

// enrolledByOwner returns the MOK entries that the image's shim will see too. The shim that booted the machine has
// put its own CA in front of them. The shim of a running OS may have added any number of entries.
func enrolledByOwner(inv *wire.Inventory) wire.KeyList {
	mok := inv.SecureBootKeys.MOK
	if inv.Host != nil || len(mok.Keys) == 0 {
		return wire.KeyList{}
	}
	mok.Keys = slices.DeleteFunc(slices.Clone(mok.Keys[1:]), func(k wire.BootKey) bool { return k.Name == agentKernelCA })
	return mok
}

// supportBySignerNames is for an image or a machine that an older release has inspected. The names that it stored
// can show that a boot fails, but not that it succeeds.
func supportBySignerNames(inv *wire.Inventory, img *planning.Image) support {
	refused := func(why *wire.Finding) support {
		return support{unsupported, found("secure_boot_refuses", "because", why)}
	}
	f := img.Facts
	switch {
	case f.Version < 2 && f.Entry == nil: // not even the names are known
	case len(f.LoaderSigners) == 0:
		return refused(found("loader_unsigned", "image", img.Name))
	case !shareName(f.LoaderSigners, firmwareKeys(inv)):
		return refused(found("loader_untrusted", "image", img.Name, "signers", strings.Join(f.LoaderSigners, ", ")))
	case f.Entry != nil && len(f.Entry.Signers) == 0:
		return refused(found("kernel_unsigned", "image", img.Name))
	}
	if f.BootChain == nil {
		return support{uncertain, found("chain_not_inspected", "image", img.Name)}
	}
	return support{uncertain, found("secure_boot_keys_unknown")}
}

// firmwareKeys assumes Microsoft's authorities only if the machine has named none of them. Many a firmware has
// that of 2011 and not that of 2023.
func firmwareKeys(inv *wire.Inventory) []string {
	microsofts := slices.DeleteFunc(slices.Clone(planning.Trusted), func(name string) bool { return name == agentKernelCA })
	if shareName(inv.BootKeys, microsofts) {
		return inv.BootKeys
	}
	return append(microsofts, inv.BootKeys...)
}
