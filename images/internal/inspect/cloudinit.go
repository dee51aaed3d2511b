package inspect

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/agent/plain/yamlfile"
	"github.com/lpmos/lpmos/agent/wire"
)

// cloudInit notes whether the system has a cloud-init that will read the seed, and whom it gives the keys.
func (l *inspector) cloudInit() {
	f := l.facts
	present, err := hasCloudInit(l.system)
	if err == nil && !present {
		f.Config, f.ConfigNote = l.withoutCloudInit()
		return
	}
	var config cloudConfig
	if err == nil {
		config, err = readCloudConfig(l.system)
	}
	if err != nil {
		f.ConfigNote = disk.Clean("cloud-init could not be checked: " + err.Error())
		return
	}
	if why := l.cloudInitOff(config); why != "" {
		f.Config, f.ConfigNote = wire.ConfigNone, why
		return
	}
	f.Config, f.ConfigNote, f.User = wire.ConfigCloudInit, config.ignores(), config.user()
	f.Network = networkOf(l.system, config)
}

func hasCloudInit(root fileTree) (bool, error) {
	for _, dir := range []string{"usr/bin", "usr/local/bin", "usr/sbin", "bin"} {
		_, err := root.ReadFile(dir+"/cloud-init", 1)
		if !errors.Is(err, fs.ErrNotExist) {
			return err == nil, err
		}
	}
	// Without a purge, the settings outlast the program. They count only where /usr is another volume.
	return len(namesIn(root, "usr", "")) == 0 && hasFile(root, "etc/cloud/cloud.cfg"), nil
}

func (l *inspector) withoutCloudInit() (config wire.Configurer, note string) {
	switch {
	case l.setup == "Ignition":
		return wire.ConfigNone, "the image uses Ignition, but not with a Fedora CoreOS or Flatcar layout"
	case hasFile(l.system, "etc/tiny-cloud.conf"):
		return "", "the image uses Tiny Cloud, which supports only some cloud-init settings"
	}
	return wire.ConfigNone, "cloud-init is not installed"
}

var identifyOff = lazyregexp.New(`(?m)^policy:\s*["']?disabled`)
var identifyOnly = lazyregexp.New(`(?m)^datasource:\s*["']?(\w{1,32})`)

// cloudInitOff says why cloud-init will not read the seed, or returns "".
func (l *inspector) cloudInitOff(config cloudConfig) string {
	const disabled, limited = "cloud-init is disabled by %s", "cloud-init uses only %s, not NoCloud (%s)"
	identify, _ := l.system.ReadFile("etc/cloud/ds-identify.cfg", maxCloudConfig) // few systems have it
	only := identifyOnly.FindSubmatch(identify)
	named := l.kernelArg("ds")
	sources, label := config["datasource_list"], config["datasource.NoCloud.fs_label"]
	switch {
	case hasFile(l.system, "etc/cloud/cloud-init.disabled"):
		return fmt.Sprintf(disabled, "/etc/cloud/cloud-init.disabled")
	case l.kernelArg("cloud-init") == "disabled":
		return fmt.Sprintf(disabled, "cloud-init=disabled on the kernel command line")
	case identifyOff.Match(identify):
		return fmt.Sprintf(disabled, "/etc/cloud/ds-identify.cfg")
	case masked(l.system):
		return fmt.Sprintf(disabled, "a masked unit in /etc/systemd/system")
	case named != "" && !isNoCloud(named):
		return fmt.Sprintf(limited, named, "ds= on the kernel command line")
	case only != nil && !isNoCloud(string(only[1])):
		return fmt.Sprintf(limited, only[1], "/etc/cloud/ds-identify.cfg")
	case named == "" && len(sources.values) > 0 && !slices.ContainsFunc(sources.values, isNoCloud):
		return fmt.Sprintf(limited, disk.Clean(strings.Join(sources.values, ", ")), "datasource_list in "+sources.file)
	case label.file != "" && !strings.EqualFold(label.text(), "cidata"):
		return "cloud-init does not look for a volume labeled cidata (fs_label in " + label.file + ")"
	}
	return ""
}

func isNoCloud(source string) bool { return strings.HasPrefix(strings.ToLower(source), "nocloud") }

// masked reports whether a unit of cloud-init is a link to /dev/null, which an image does not have.
func masked(root fileTree) bool {
	units, _ := root.List("etc/systemd/system") // not every system has systemd
	return slices.ContainsFunc(units, func(unit disk.Entry) bool {
		needed := slices.Contains([]string{"cloud-init.service", "cloud-init-network.service", "cloud-init.target"}, unit.Name)
		return needed && !hasFile(root, "etc/systemd/system/"+unit.Name)
	})
}

// cloudConfig holds cloud-init's settings by their paths, such as "system_info.default_user.name".
type cloudConfig map[string]cloudSetting

type cloudSetting struct {
	values []string // one for a scalar
	file   string   // that sets it
}

func (s cloudSetting) text() string { return strings.Join(s.values, " ") }

// maxCloudConfig limits one file of settings to several times what the distributions' own files need.
const maxCloudConfig = 32 << 10

// readCloudConfig reads cloud.cfg and its drop-ins, of which the last one wins.
func readCloudConfig(root fileTree) (cloudConfig, error) {
	paths := []string{"/etc/cloud/cloud.cfg"}
	for _, name := range namesIn(root, "etc/cloud/cloud.cfg.d", ".cfg") {
		paths = append(paths, "/etc/cloud/cloud.cfg.d/"+name)
	}
	config := cloudConfig{}
	for _, path := range paths {
		b, err := root.ReadFile(path, maxCloudConfig)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if err := config.add(disk.Clean(path), b); err != nil {
			return nil, err
		}
	}
	return config, nil
}

// add takes the settings of one file. It works on the syntax tree, where no alias is expanded.
func (c cloudConfig) add(path string, text []byte) error {
	roots, fault := yamlfile.Parse(string(text))
	if fault != nil {
		return fmt.Errorf("%s is not plain YAML", path)
	}
	for _, root := range roots {
		c.addMapping(path, "", root)
	}
	return nil
}

func (c cloudConfig) addMapping(path, prefix string, node *yaml.Node) {
	if node.Kind != yaml.MappingNode || strings.Count(prefix, ".") > 2 {
		return
	}
	for pair := range slices.Chunk(node.Content, 2) {
		key := prefix + pair[0].Value
		c[key] = cloudSetting{scalars(pair[1]), path}
		c.addMapping(path, key+".", pair[1])
	}
}

func scalars(node *yaml.Node) (values []string) {
	items := []*yaml.Node{node}
	if node.Kind == yaml.SequenceNode {
		items = node.Content
	}
	for _, item := range items {
		if item.Kind == yaml.ScalarNode && (item.ShortTag() == "!!str" || item.ShortTag() == "!!bool") {
			values = append(values, item.Value)
		}
	}
	return values
}

// ignores names what the image's own settings keep cloud-init from taking from the seed.
func (c cloudConfig) ignores() string {
	var found []string
	switch {
	case c["network.config"].text() == "disabled":
		found = append(found, "the network settings (disabled in "+c["network.config"].file+")")
	case c["network.version"].file != "":
		found = append(found, "the network settings (overridden by "+c["network.version"].file+")")
	}
	if keep := c["preserve_hostname"]; strings.EqualFold(keep.text(), "true") {
		found = append(found, "the hostname ("+keep.file+" sets preserve_hostname)")
	}
	if len(found) == 0 {
		return ""
	}
	return "cloud-init ignores " + strings.Join(found, " and ")
}

// user is the account that gets the seed's keys, or "".
func (c cloudConfig) user() string {
	for _, key := range []string{"user.name", "user", "system_info.default_user.name"} {
		if name := c[key].text(); wire.ValidUser(name) {
			return name
		}
	}
	if strings.EqualFold(c["disable_root"].text(), "false") {
		return "root"
	}
	return ""
}
