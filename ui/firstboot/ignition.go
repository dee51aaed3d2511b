package firstboot

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/coreos/ignition/v2/config/util"
	spec "github.com/coreos/ignition/v2/config/v3_5"
	"github.com/coreos/ignition/v2/config/v3_5/types"
	"github.com/coreos/vcontext/report"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/ui/cloudinit"
)

// checkIgnition asks Ignition's own parser. asGiven says that the text's lines are the user's.
func checkIgnition(text string, asGiven bool) (warnings []cloudinit.Warning, err error) {
	config, warnings, err := parseIgnition(text, asGiven)
	if err != nil {
		return nil, err
	}
	for _, doubt := range cancelled(config) {
		warnings = append(warnings, cloudinit.Warning{Text: doubt})
	}
	return warnings, nil
}

func parseIgnition(text string, asGiven bool) (config types.Config, warnings []cloudinit.Warning, err error) {
	defer func() {
		if recover() != nil {
			err = errors.New("cannot parse the file as an Ignition config")
		}
	}()
	var syntax *json.SyntaxError
	if errors.As(json.Unmarshal([]byte(text), new(any)), &syntax) {
		before := text[:max(0, min(int(syntax.Offset)-1, len(text)))]
		return config, nil, &cloudinit.Error{Line: strings.Count(before, "\n") + 1, Column: len(before) - strings.LastIndex(before, "\n"),
			Text: "invalid JSON: " + syntax.Error()}
	}
	version, _, err := util.GetConfigVersion([]byte(text))
	switch {
	case err != nil:
		return config, nil, errors.New(`the Ignition config requires a version, as in {"ignition": {"version": "3.4.0"}}`)
	case version.Major != 3:
		return config, nil, fmt.Errorf("unsupported Ignition spec version %d.%d: use Butane to generate a version 3 config", version.Major, version.Minor)
	case version.Minor > types.MaxVersion.Minor:
		warnings = append(warnings, cloudinit.Warning{Text: fmt.Sprintf("spec version %d.%d was validated as %s; the OS will not boot if its Ignition does not support the newer version", version.Major, version.Minor, types.MaxVersion)})
		text = strings.Replace(text, `"`+version.String()+`"`, `"`+types.MaxVersion.String()+`"`, 1)
	}
	config, findings, err := spec.ParseCompatibleVersion([]byte(text))
	for _, entry := range findings.Entries {
		fault := describe(entry, asGiven)
		if entry.Kind.IsFatal() {
			return config, nil, fmt.Errorf("%w; Ignition would abort the boot", fault)
		}
		warnings = append(warnings, cloudinit.Warning{Line: cloudinit.LineOf(fault), Text: fault.Error()})
	}
	if err != nil {
		return config, nil, fmt.Errorf("version %.30s: %w; Ignition would abort the boot", version, err)
	}
	return config, warnings, nil
}

// describe says where Ignition has found what. Some of its messages go on to quote a URL, which may hold a file.
func describe(entry report.Entry, withLine bool) error {
	message, _, _ := strings.Cut(entry.Message, `"`)
	text := fmt.Sprintf("%.200s", strings.TrimRight(message, ": "))
	if entry.Context.Len() > 0 {
		text = fmt.Sprintf("%.200s: %s", strings.TrimPrefix(entry.Context.String(), "$."), text)
	}
	if start := entry.Marker.StartP; withLine && start != nil && start.Line > 0 {
		return &cloudinit.Error{Line: int(start.Line), Column: int(start.Column), Text: text}
	}
	return errors.New(text)
}

// cancelled lists what of ours the file overrides when Ignition merges it.
func cancelled(config types.Config) (warnings []string) {
	warn := func(text string) {
		if !slices.Contains(warnings, text) {
			warnings = append(warnings, text)
		}
	}
	if len(config.Ignition.Config.Merge) > 0 || config.Ignition.Config.Replace.Source != nil {
		warn("ignition.config: referenced Ignition configs were not checked and may override the hostname, SSH keys, network settings or first-boot report")
	}
	for _, path := range writtenPaths(config) {
		switch {
		case path == "/etc/hostname":
			warn("storage: /etc/hostname overrides the planned hostname; remove that file from the config")
		case strings.HasSuffix(path, "/home/core/.ssh/authorized_keys.d/ignition"), strings.HasSuffix(path, "/home/core/.ssh/authorized_keys"):
			warn("storage: an authorized_keys file for the core user may replace the planned SSH keys; list keys under passwd.users instead")
		case strings.HasPrefix(path, wire.NetworkManagerDir), strings.HasPrefix(path, wire.NetworkdDir):
			warn("storage: network files in this config override the planned network settings on the NICs that they match")
		}
	}
	for _, user := range config.Passwd.Users {
		if user.Name == wire.IgnitionUser && util.IsFalse(user.ShouldExist) {
			warn("passwd: the config removes the core user, which receives the planned SSH keys")
		}
	}
	for _, unit := range config.Systemd.Units {
		switch {
		case unit.Name == wire.ReportUnit:
			warn("systemd: the config modifies " + wire.ReportUnit + ", so the OS may not report its first boot")
		case (unit.Name == "sshd.service" || unit.Name == "sshd.socket") && util.IsTrue(unit.Mask):
			warn("systemd: the config masks " + unit.Name + ", so SSH login may not work")
		}
	}
	return warnings
}

// writtenPaths lists the files and links, but for a file that holds just the planned host name.
func writtenPaths(config types.Config) (paths []string) {
	plannedName := []string{wire.DataURL(standIn + "name"), wire.DataURL(standIn + "name\n")}
	for _, f := range config.Storage.Files {
		if f.Contents.Source == nil || !slices.Contains(plannedName, *f.Contents.Source) {
			paths = append(paths, f.Path)
		}
	}
	for _, link := range config.Storage.Links {
		paths = append(paths, link.Path)
	}
	return paths
}

// Fetches reports whether Ignition needs the network to carry out the file.
func Fetches(userData string) bool {
	return slices.ContainsFunc([]string{`"http://`, `"https://`, `"tftp://`, `"s3://`, `"gs://`}, func(scheme string) bool {
		return strings.Contains(userData, scheme)
	})
}
