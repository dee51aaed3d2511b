package capture

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// checkRepositories fails if this host could not install packages in the copy. sources is the value of --sources.
func (m *machine) checkRepositories(ctx context.Context, sources []byte, files *filter) error {
	text := m.repositories
	if sources != nil {
		text = string(sources)
	}
	addresses := parseRepositories(text)
	if len(addresses) == 0 && sources == nil && m.release["ID"] == "debian" {
		addresses = []string{"http://deb.debian.org/debian/"} // prepare falls back to it
	}
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}
	if proxy, err := url.Parse(m.aptProxy); err == nil && proxy.Host != "" {
		transport.Proxy = http.ProxyURL(proxy) // apt prefers the image's setting too
	}
	client := &http.Client{Transport: transport, Timeout: 20 * time.Second}
	err := errors.New("no package repository is configured")
	for _, address := range addresses {
		if address == needsSubscription {
			err = checkSubscription(files)
		} else {
			err = checkRepository(ctx, client, address)
		}
		if errors.Is(err, errNeedsLogin) && files.keepsAPTLogins() {
			err = nil // only apt can tell
		}
		if err != nil {
			break
		}
	}
	if err != nil {
		return fmt.Errorf("packages must be added to the image, but %w; install %s on the machine "+
			"first, set http_proxy and https_proxy, or specify other repositories with --sources",
			err, cmp.Or(strings.Join(m.missingPackages(), ", "), "them"))
	}
	return nil
}

// needsSubscription stands for the address of a repository that only the machine's certificate opens.
const needsSubscription = "subscription:"

func checkSubscription(files *filter) error {
	if files.leavesOut("/etc/pki/entitlement/key.pem", false) != nil {
		return errors.New("the repositories need the machine's subscription, which is left out without --keep /etc/pki/entitlement")
	}
	return nil
}

var errNeedsLogin = errors.New("needs a login, which is left out without --keep /etc/apt/auth.conf.d or --keep /etc/apt/auth.conf")

func (f *filter) keepsAPTLogins() bool {
	return f.leavesOut("/etc/apt/auth.conf", false) == nil || f.keeps(split("/etc/apt/auth.conf.d"), 3, true, true)
}

func checkRepository(ctx context.Context, client *http.Client, address string) error {
	scheme, _, _ := strings.Cut(address, ":")
	if slices.Contains([]string{"cdrom", "cd", "dvd"}, scheme) {
		return errors.New("one repository is the installation disc")
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodHead, address, nil)
	if err != nil || (scheme != "http" && scheme != "https") {
		return nil // only the package manager can tell
	}
	response, err := client.Do(request)
	if _, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err); isUntrusted {
		return nil // the image may trust a CA that this host does not
	}
	if err != nil {
		return fmt.Errorf("this host cannot reach a repository (%w)", err)
	}
	_ = response.Body.Close()
	if response.StatusCode == http.StatusUnauthorized && strings.HasSuffix(address, "/Release") {
		return fmt.Errorf("%s %w", request.URL.Redacted(), errNeedsLogin)
	}
	isMissing := response.StatusCode == http.StatusNotFound && strings.HasSuffix(address, "/Release")
	isBehindDeadProxy := response.StatusCode >= http.StatusBadGateway
	if isMissing || isBehindDeadProxy {
		return fmt.Errorf("%s returns %s", request.URL.Redacted(), response.Status)
	}
	return nil
}

var (
	aptLine = lazyregexp.New(`(?m)^[ \t]*deb[ \t]+(?:\[[^\]\n]*\][ \t]*)?(\S+)[ \t]+(\S+)`)
	// repoSection starts a repository of dnf or zypper.
	repoSection = lazyregexp.New(`(?m)^\[`)
	repoServer  = lazyregexp.New(`(?m)^(?:baseurl|metalink|mirrorlist)\s*=\s*(\w+:/*[^/\s$]*)(?:[/\s]|$)`)
	repoUnused  = lazyregexp.New(`(?mi)^(enabled\s*=\s*(0|false|no)|skip_if_unavailable\s*=\s*(1|true|yes))`)
)

// parseRepositories returns an address to try for each repository in the files of apt, dnf or zypper.
func parseRepositories(text string) (addresses []string) {
	addAPT := func(uri, suite string) {
		address := strings.TrimSuffix(uri, "/") + "/"
		if !strings.HasSuffix(suite, "/") { // a flat repository needs no Release file
			address += "dists/" + suite + "/Release"
		}
		addresses = append(addresses, address)
	}
	for _, match := range aptLine.FindAllStringSubmatch(text, -1) {
		addAPT(match[1], match[2])
	}
	for stanza := range strings.SplitSeq(text, "\n\n") {
		fields := parsePairs(stanza, ":")
		suites := strings.Fields(fields["Suites"])
		if strings.TrimSpace(fields["Enabled"]) == "no" || len(suites) == 0 {
			continue
		}
		for uri := range strings.FieldsSeq(fields["URIs"]) {
			addAPT(uri, suites[0])
		}
	}
	for _, section := range repoSection.Split("\n"+text, -1)[1:] {
		server := repoServer.FindStringSubmatch(section)
		switch {
		case server == nil, repoUnused.MatchString(section):
		case strings.Contains(section, "/etc/pki/entitlement/"):
			addresses = append(addresses, needsSubscription)
		default:
			addresses = append(addresses, server[1]+"/") // the path has variables
		}
	}
	slices.Sort(addresses)
	return slices.Compact(addresses)
}
