package config

import (
	"fmt"
	"net/netip"
	"net/url"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
)

func (c Config) checkProxy() error {
	for n, text := range c.TrustedProxies {
		network, err := addressOrNetwork(text)
		if err != nil || network != network.Masked() || network.Bits() == 0 {
			return &Error{Where: fmt.Sprintf("trusted_proxies[%d]", n), Text: fmt.Sprintf("invalid proxy address %.60q; use an IP address or network, such as 127.0.0.1 or 10.0.0.0/28", text)}
		}
	}
	if c.PublicURL == "" && len(c.TrustedProxies) > 0 {
		return &Error{Where: "trusted_proxies", Text: "requires public_url, the URL that browsers use to reach the proxy"}
	}
	if c.PublicURL == "" {
		return nil
	}
	u, err := url.Parse(c.PublicURL)
	if err != nil || u.Scheme != "https" || !isHost(u.Hostname()) || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return &Error{Where: "public_url", Text: "must be an HTTPS URL, such as https://lpmos.example.org"}
	}
	if u.Path != "" && u.Path != "/" {
		return &Error{Where: "public_url", Text: fmt.Sprintf("the dashboard cannot be served under a subpath such as %.60q; use a dedicated hostname", u.Path)}
	}
	return nil
}

func isHost(name string) bool {
	_, err := netip.ParseAddr(name)
	return err == nil || plain.ValidFQDN(strings.ToLower(name))
}

func addressOrNetwork(text string) (netip.Prefix, error) {
	addr, err := netip.ParseAddr(text)
	if err != nil {
		return netip.ParsePrefix(text)
	}
	return addr.Unmap().Prefix(addr.Unmap().BitLen())
}

// Public is public_url as browsers write their origin (RFC 6454 section 6.2), or nil.
func (c Config) Public() *url.URL {
	u, err := url.Parse(c.PublicURL)
	if err != nil || u.Host == "" {
		return nil
	}
	return &url.URL{Scheme: "https", Host: strings.TrimSuffix(strings.ToLower(u.Host), ":443")}
}

// Proxies returns trusted_proxies.
func (c Config) Proxies() (networks []netip.Prefix) {
	for _, text := range c.TrustedProxies {
		network, _ := addressOrNetwork(text) // checkProxy has read it
		networks = append(networks, network)
	}
	return networks
}
