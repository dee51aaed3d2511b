package cli

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"strings"
)

// ParseAddress reads a node's address or a login link. Without a scheme it means HTTPS, by default on
// port 8080. Loopback needs no certificate and gets plain HTTP, unless the user expects one.
func ParseAddress(word string, expectsTLS bool) (address, code string, err error) {
	text := strings.TrimSpace(word)
	if net.ParseIP(text) != nil {
		text = net.JoinHostPort(text, "") // brackets for IPv6
	}
	bare := !strings.Contains(text, "://")
	if bare {
		text = "https://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || bare && u.Hostname() == "" {
		return "", "", &UsageError{fmt.Errorf("invalid node address %q: use a form such as 10.0.0.1:8080 or https://lpmos.example.org", word)}
	}
	host := u.Hostname()
	loopback := host == "localhost" || net.ParseIP(host).IsLoopback()
	if expectsTLS && u.Scheme == "http" && !loopback {
		return "", "", &UsageError{fmt.Errorf("a CA is specified, but http://%s does not use TLS, so no request was sent; use https://%[1]s", u.Host)}
	}
	if bare {
		u.Host = net.JoinHostPort(host, cmp.Or(u.Port(), "8080"))
		if !expectsTLS && loopback {
			u.Scheme = "http"
		}
	}
	origin := url.URL{Scheme: u.Scheme, Host: u.Host}
	return origin.String(), strings.TrimPrefix(u.Fragment, "login="), nil
}
