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
			err = errors.New("this file cannot be read as Ignition")
		}
	}()
	var syntax *json.SyntaxError
	if errors.As(json.Unmarshal([]byte(text), new(any)), &syntax) {
		before := text[:max(0, min(int(syntax.Offset)-1, len(text)))]
		return config, nil, &cloudinit.Error{Line: strings.Count(before, "\n") + 1, Column: len(before) - strings.LastIndex(before, "\n"),
			Text: "this JSON cannot be read: " + syntax.Error()}
	}
	version, _, err := util.GetConfigVersion([]byte(text))
	switch {
	case err != nil:
		return config, nil, errors.New(`the file needs a version, as in {"ignition": {"version": "3.4.0"}}`)
	case version.Major != 3:
		return config, nil, fmt.Errorf("version %d.%d of Ignition's format cannot be merged: write the file with Butane, which gives version 3", version.Major, version.Minor)
	case version.Minor > types.MaxVersion.Minor:
		warnings = append(warnings, cloudinit.Warning{Text: fmt.Sprintf("version %d.%d was checked as %s; an image whose Ignition does not know it will not start", version.Major, version.Minor, types.MaxVersion)})
		text = strings.Replace(text, `"`+version.String()+`"`, `"`+types.MaxVersion.String()+`"`, 1)
	}
	config, findings, err := spec.ParseCompatibleVersion([]byte(text))
	for _, entry := range findings.Entries {
		fault := describe(entry, asGiven)
		if entry.Kind.IsFatal() {
			return config, nil, fmt.Errorf("%w; Ignition would stop the boot", fault)
		}
		warnings = append(warnings, cloudinit.Warning{Line: cloudinit.LineOf(fault), Text: fault.Error()})
	}
	if err != nil {
		return config, nil, fmt.Errorf("version %.30s: %w; Ignition would stop the boot", version, err)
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
		warn("ignition.config: further Ignition files were not checked, and may override the host name, keys, network or report")
	}
	for _, path := range writtenPaths(config) {
		switch {
		case path == "/etc/hostname":
			warn("storage: with its own /etc/hostname, the system will not have the planned host name; leave that file out")
		case strings.HasSuffix(path, "/home/core/.ssh/authorized_keys.d/ignition"), strings.HasSuffix(path, "/home/core/.ssh/authorized_keys"):
			warn("storage: a file with the SSH keys of core may replace the planned keys; list keys under passwd.users")
		case strings.HasPrefix(path, wire.NetworkManagerDir), strings.HasPrefix(path, wire.NetworkdDir):
			warn("storage: its network files take precedence over the planned network on the cards that they match")
		}
	}
	for _, user := range config.Passwd.Users {
		if user.Name == wire.IgnitionUser && util.IsFalse(user.ShouldExist) {
			warn("passwd: it removes the user core, who gets the planned SSH keys")
		}
	}
	for _, unit := range config.Systemd.Units {
		switch {
		case unit.Name == wire.ReportUnit:
			warn("systemd: it changes " + wire.ReportUnit + ", so the system may not report when it is up")
		case (unit.Name == "sshd.service" || unit.Name == "sshd.socket") && util.IsTrue(unit.Mask):
			warn("systemd: it masks " + unit.Name + ", so the SSH keys may be of no use")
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
