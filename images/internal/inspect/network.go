package inspect

import (
	"errors"
	"io/fs"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/internal/netstack"
)

// networkOf says how an OS whose cloud-init reads the first-boot data applies network settings.
func networkOf(root fileTree, config cloudConfig) *wire.ImageNetwork {
	network := &wire.ImageNetwork{OverriddenBy: config.networkOverride()}
	release, err := osRelease(root)
	isUnreadable := err != nil
	exists := func(path string) bool {
		_, err := root.ReadFile(path, 1)
		isUnreadable = isUnreadable || (err != nil && !errors.Is(err, fs.ErrNotExist))
		return err == nil
	}
	system := netstack.OS{IDs: releaseIDs(release), Exists: exists}
	backend := system.Backend(config["system_info.network.renderers"].values...)
	var missing []string
	if backend == system.Backend() { // lpmos image prepare knows only the packages of the default one
		missing = system.MissingPackages()
	}
	if isUnreadable {
		return network
	}
	network.Backend = backend
	network.MissingPackages = missing

	// Distributions backport these features, so the code says more than cloud-init's version does.
	if slices.Contains(missing, wire.PackageNetTools) && strings.Contains(rendererSource(root, "eni.py"), "ip route") {
		network.MissingPackages = slices.DeleteFunc(missing, func(name string) bool { return name == wire.PackageNetTools })
	}
	if backend == wire.BackendNetworkd {
		source := rendererSource(root, "networkd.py")
		network.NoBondsOrVLANs = source != "" && !strings.Contains(strings.ToLower(source), "netdev")
	}
	return network
}

// networkOverride returns the file that takes precedence over the network settings of the first-boot data, or "".
func (c cloudConfig) networkOverride() string {
	if c["network.config"].text() == "disabled" {
		return c["network.config"].file
	}
	return c["network.version"].file
}

// releaseIDs returns ID and ID_LIKE of os-release.
func releaseIDs(release []byte) (ids []string) {
	for line := range strings.Lines(string(release)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		if key == "ID" || key == "ID_LIKE" {
			ids = append(ids, strings.Fields(strings.Trim(value, `"'`))...)
		}
	}
	return ids
}

// rendererSource returns a file of the Python package cloudinit.net, or "" if it cannot be read whole.
func rendererSource(root fileTree, name string) string {
	const maxSource = 256 << 10
	libraries, _ := root.List("usr/lib") // without them, nothing is found
	for _, library := range libraries {
		if !strings.HasPrefix(library.Name, "python3") {
			continue
		}
		for _, packages := range []string{"dist-packages", "site-packages"} {
			source, err := root.ReadFile("usr/lib/"+library.Name+"/"+packages+"/cloudinit/net/"+name, maxSource)
			if err == nil && len(source) < maxSource {
				return string(source)
			}
		}
	}
	return ""
}
