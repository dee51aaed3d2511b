package prepare

import (
	"errors"
	"io/fs"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// networkKey matches the top-level network key in cloud-init's own settings, with its value.
var networkKey = lazyregexp.New(`(?m)^["']?network["']?[ \t]*:.*(\n([ \t#\r].*)?$)*\n?`)

// ownNetworkFiles configure the network of an image in which cloud-init does not. They would compete with the files
// that cloud-init writes.
var ownNetworkFiles = []string{
	"etc/netplan/*.yaml", "etc/network/interfaces.d/*", "etc/NetworkManager/system-connections/*",
	"etc/systemd/network/*.network", "etc/systemd/network/*.netdev",
	"etc/sysconfig/network-scripts/ifcfg-[^l]*", "etc/sysconfig/network-scripts/route*-*",
	"etc/sysconfig/network/ifcfg-[^l]*", "etc/sysconfig/network/routes",
}

// removeNetworkOverrides makes cloud-init apply the network settings of an install. It changes nothing in an image
// that does so already.
func removeNetworkOverrides(c *chroot, o Options) error {
	configs, err := fs.Glob(c.files.FS(), "etc/cloud/cloud.cfg.d/*.cfg")
	if err != nil {
		return err
	}
	wasOverridden := false
	for _, name := range append(configs, "etc/cloud/cloud.cfg") {
		text, err := c.files.ReadFile(name)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if !networkKey.Match(text) {
			continue
		}
		wasOverridden = true
		o.Log("removing the network key from /%s", name)
		if err := c.write(name, networkKey.ReplaceAllString(string(text), ""), 0o644); err != nil {
			return err
		}
	}
	if !wasOverridden {
		return nil
	}
	return removeOwnNetwork(c, o)
}

func removeOwnNetwork(c *chroot, o Options) error {
	for _, pattern := range ownNetworkFiles {
		names, err := fs.Glob(c.files.FS(), pattern)
		if err != nil {
			return err
		}
		for _, name := range names {
			o.Log("removing /%s", name)
			if err := c.files.RemoveAll(name); err != nil {
				return err
			}
		}
	}
	return c.edit("etc/network/interfaces", func(string) string {
		o.Log("removing the interfaces from /etc/network/interfaces")
		return "source /etc/network/interfaces.d/*\n"
	})
}
