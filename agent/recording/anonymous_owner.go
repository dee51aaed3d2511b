package recording

import (
	"net/netip"
	"slices"
	"strings"
)

// This file finds what names the machine's owner: certificates, email addresses, domains and storage targets.

const (
	letters        = "abcdefghijklmnopqrstuvwxyz"
	hostCharacters = letters + digits + ".-_"
)

// isListed looks a word up in a list of the form "|one|two|".
func isListed(list, word string) bool { return strings.Contains(list, "|"+word+"|") }

// leading returns the longest prefix of text that consists of the alphabet's characters.
func leading(text, alphabet string) string {
	return text[:len(text)-len(strings.TrimLeft(text, alphabet))]
}

// trailing is leading for the end of the text.
func trailing(text, alphabet string) string { return text[len(strings.TrimRight(text, alphabet)):] }

// isAboutCertificate recognises the kernel messages that may quote a certificate's subject, which is free text.
func isAboutCertificate(line string) bool {
	line = fold(line)
	return slices.ContainsFunc([]string{"x.509", "x509", "cert '", "certificate", "key '"}, func(sign string) bool {
		return strings.Contains(line, sign)
	})
}

// The names of the certificates that come with firmware and distributions consist of these words, and of numbers.
const publicSignerWords = "|microsoft|windows|debian|canonical|red|hat|fedora|suse|opensuse|vmware|corporation|ltd|inc|" +
	"uefi|ca|pca|kek|k|option|rom|production|secure|boot|master|root|certificate|authority|signer|signing|signkey|key|" +
	"linux|enterprise|shim|grub|v|"

// isPublicSigner checks every word, since an owner may call a key "Debian kernels of Example Bank".
func isPublicSigner(name string) bool {
	rest := eachRun(fold(name), letters, func(word string) string {
		if isListed(publicSignerWords, word) {
			return ""
		}
		return word
	})
	return consistsOf(rest, digits+" .,-()")
}

// learnOrganization takes a certificate's organization, which free text may repeat. Server vendors enroll
// certificates too, and their name has to stay.
func (s *standIns) learnOrganization(name string) {
	if !isPublicSigner(name) && essence(name) != essence(s.vendor) {
		s.replace(name, kindName, inProse)
	}
}

// learnOwner finds email addresses and the names of iSCSI and NVMe targets, in any value.
func (s *standIns) learnOwner(text string) {
	text = fold(text)
	parts := strings.Split(text, "@")
	for i, after := range parts[1:] {
		user := trailing(parts[i], hostCharacters+"+%")
		domain := strings.TrimRight(leading(after, hostCharacters), ".-_")
		topLevel := trailing(domain, letters)
		if user != "" && len(topLevel) >= 2 && strings.HasSuffix(domain, "."+topLevel) {
			s.replace(user+"@"+domain, kindName, everywhere)
		}
	}
	for _, after := range strings.Split(text, "qn.")[1:] { // iqn.2020-01.com.example:target
		name := leading(after, hostCharacters+":")
		if strings.HasPrefix(shapeOf(name), "hhhh-hh.") {
			s.replace(name, kindName, everywhere)
			s.replace(firstWord(name, ":"), kindName, everywhere) // the rest may be replaced first, as a serial number
		}
	}
}

// learnURLHost does not learn an ordinary first label, such as "boot" or "docs", which is a word of the log too.
func (s *standIns) learnURLHost(host string) {
	_, err := netip.ParseAddr(host)
	switch {
	case err == nil, host == "localhost", strings.HasSuffix("."+host, ".kernel.org"):
	case consistsOf(firstWord(host, "."), letters):
		s.replace(host, kindName, reachOf(host, everywhere, inProse))
		s.learnDomain(host)
	default:
		s.host(host)
	}
}

// learnDomain covers the owner's other hosts.
func (s *standIns) learnDomain(host string) {
	_, domain, _ := strings.Cut(host, ".")
	if strings.Contains(domain, ".") && !consistsOf(domain, digits+".") {
		s.replace(domain, kindName, inProse)
	}
}
