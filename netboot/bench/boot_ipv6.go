package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/klauspost/compress/zstd"
)

const (
	bootHost6    = "[" + bootPrefix6 + "1]"
	bootMachine6 = bootPrefix6 + "5054:ff:fe0b:7" // the EUI-64 address of bootCard
)

// benchBoot6 measures boots on a network without IPv4. BIOS has no PXE over IPv6.
func benchBoot6(_ *testbed, o options) error {
	return bootComparison{
		title:     "IPv6 only, with the same GRUB, kernel and initramfs over TFTP",
		addresses: []string{bootPrefix6 + "1/64 nodad"},
		servers:   bootServers6,
		firmware:  []firmware{{name: "uefi", unusedPXE: "IPv4PXESupport"}},
	}.run(o)
}

// bootServers6 has each server with and without router advertisements, because firmware waits for one. A node sends
// none, so a dnsmasq without DHCPv6 is its router.
func bootServers6(dir string, o options) ([]bootServer, error) {
	files := filepath.Join(dir, "files")
	if err := copyAssets(files, "vmlinuz", "initrd"); err != nil {
		return nil, err
	}
	if err := writeGRUB(files); err != nil {
		return nil, err
	}
	web, err := bootNginx(dir, bootHost6, files, o) // serves no file here, but accepts the agent's connection
	if err != nil {
		return nil, err
	}
	dnsmasq := func(options ...string) server {
		common := []string{"dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--port=0", "--user=root",
			"--interface=" + bootDevice, "--pid-file", "--log-facility=/dev/null",
			"--dhcp-leasefile=" + filepath.Join(dir, "dnsmasq.leases")}
		return server{name: "dnsmasq", command: slices.Concat(common, options)}
	}
	netboot := []string{"--dhcp-range=" + bootPrefix6 + "100," + bootPrefix6 + "1ff,64,1h", "--enable-tftp",
		"--tftp-root=" + files, "--dhcp-option=option6:bootfile-url,tftp://" + bootHost6 + "/grubx64.efi"}
	node := bootNode(dir, "mode=ipv6,ipv6="+bootPrefix6+"/64", o)
	return []bootServer{
		{"lpmos, router", []server{node, dnsmasq("--dhcp-range=" + bootPrefix6 + ",ra-only")}},
		{"dnsmasq, router", []server{dnsmasq(append(netboot, "--enable-ra")...), web}},
		{"lpmos", []server{node}},
		{"dnsmasq", []server{dnsmasq(netboot...), web}},
	}, nil
}

// writeGRUB writes the node's GRUB, and a configuration that starts the agent.
func writeGRUB(files string) error {
	compressed, err := os.ReadFile(filepath.Join(bootAssets, "grubx64.efi.zst"))
	if err != nil {
		return fmt.Errorf("%w: make boot-image", err)
	}
	grub, err := zstd.DecodeTo(nil, compressed)
	if err != nil {
		return fmt.Errorf("decompress GRUB: %w", err)
	}
	config := fmt.Sprintf("linux /vmlinuz %s lpmos.address6=%s/64\ninitrd /initrd\nboot\n", agentArgs(bootHost6), bootMachine6)
	configDir := filepath.Join(files, "grub") // where Debian's netboot GRUB looks
	return errors.Join(
		os.WriteFile(filepath.Join(files, "grubx64.efi"), grub, 0o644),
		os.MkdirAll(configDir, 0o755),
		os.WriteFile(filepath.Join(configDir, "grub.cfg"), []byte(config), 0o644))
}
