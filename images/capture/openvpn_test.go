package capture

import (
	"crypto/md5"
	"fmt"
	"os"
	"testing"
)

func TestUnchangedPackagedFilesOfOpenVPNStay(t *testing.T) {
	t.Parallel()
	const script = "#!/bin/sh\n"
	sum := func(text string) string { return fmt.Sprintf("%x", md5.Sum([]byte(text))) }
	c := mustClone(t, files{
		"/etc/openvpn/update-resolv-conf": script, "/etc/openvpn/scripts/up": script, "/etc/openvpn/edited": "password",
		"/etc/openvpn/client/login": "password", "/etc/openvpn/own/copy": script, "/etc/openvpn/site.key": testKey,
		"/var/lib/dpkg/status": "Package: openvpn\nConffiles:\n /etc/openvpn/update-resolv-conf " + sum(script) +
			"\n /etc/openvpn/edited " + sum(script) + "\n /etc/openvpn/site.key " + sum(testKey) + "\n",
		"/var/lib/dpkg/info/openvpn.md5sums": sum(script) + "  etc/openvpn/scripts/up\n",
		"/var/lib/dpkg/info/openvpn.list":    "/etc/openvpn\n/etc/openvpn/client\n/etc/openvpn/edited\n/etc/openvpn/scripts\n",
	}, Selection{})
	c.want(files{"/etc/openvpn/update-resolv-conf": script, "/etc/openvpn/scripts/up": script, "/etc/openvpn/edited": absent,
		"/etc/openvpn/client/login": absent, "/etc/openvpn/own": absent, "/etc/openvpn/site.key": absent})
	_, err := os.Stat(c.dir + "/etc/openvpn/client")
	must(t, err)
}
