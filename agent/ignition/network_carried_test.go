package ignition

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/sshport"
	"github.com/lpmos/lpmos/agent/wire"
)

func TestACarriedNetworkAndPortReachBothSystems(t *testing.T) {
	t.Parallel()
	links := []wire.Link{{Name: "nic1", MAC: "52:54:00:00:00:01", SetMAC: "02:00:00:00:00:aa", RA: true, DHCP6: true, Optional: true,
		Addresses: []string{"10.0.0.5/24", "fd00::5/64"}, Search: []string{"example.org"},
		Routes: []wire.LinkRoute{{To: "10.2.0.0/16", Via: "10.0.0.2", Source: "10.0.0.5"}, {To: "fd01::/64"}}}}
	setup := Setup{FirstBoot: wire.FirstBoot{System: wire.ConfigCoreOS, SSHPorts: []int{2222}}}
	for got, wanted := range map[string][]string{
		keyfiles(links)[0].text: {"cloned-mac-address=02:00:00:00:00:aa", "route1_options=src=10.0.0.5", "dns-search=example.org;",
			"[ipv6]\nmethod=auto\naddress1=fd00::5/64\nroute1=fd01::/64,::\n"},
		networkdFiles(links)[0].text: {"[Link]\nMACAddress=02:00:00:00:00:aa\nRequiredForOnline=no", "Domains=example.org\nIPv6AcceptRA=true\nDHCP=ipv6",
			"PreferredSource=10.0.0.5", "Destination=fd01::/64\n"},
		setup.config(): {sshPortUnitName, wire.DataURL(sshport.Script([]int{2222}))},
	} {
		for _, want := range wanted {
			if !strings.Contains(got, want) {
				t.Errorf("got\n%s\nwant %q in it", got, want)
			}
		}
	}
}

func TestAStaticIPv6AddressOutlastsAMissingRouter(t *testing.T) {
	t.Parallel()
	links := []wire.Link{{Name: "nic1", MAC: "52:54:00:00:00:01", RA: true, Addresses: []string{"fd00::5/64"}}}
	for got, want := range map[string]string{
		keyfiles(links)[0].text:      "method=link-local\n\n[ipv6]\nmethod=auto\naddr-gen-mode=eui64\nra-timeout=2147483647\naddress1=fd00::5/64\n",
		networkdFiles(links)[0].text: "Address=fd00::5/64\nIPv6AcceptRA=true\n",
	} {
		if !strings.HasSuffix(got, want) {
			t.Errorf("got\n%s\nwant it to end with\n%s", got, want)
		}
	}
}
