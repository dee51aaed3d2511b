package api

import (
	"cmp"
	"context"
	"reflect"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// A TaskRequest can give some settings in fields of its own, besides in Settings. Only this file knows
// them, and no setting is added to them.

// specOfRequest reads what the request asks for.
func specOfRequest(w types.TaskRequest) fleet.Spec {
	sp := fleet.Spec{Settings: ownSettings(w).Over(w.Settings), Preset: w.Preset, Tags: w.Tags, OSVersion: w.OSVersion}
	if w.NetworkConfig != nil {
		sp.Hostname = w.NetworkConfig.Hostname
	}
	return sp
}

// ownSettings are those that the request gives in its own fields.
func ownSettings(w types.TaskRequest) fleet.Settings {
	layout, network := cmp.Or(w.DiskLayout, &fleet.DiskLayout{}), cmp.Or(w.NetworkConfig, &fleet.NetworkConfig{})
	return fleet.Settings{Image: fleet.ImageName(w.OSType, w.OSVersion), Disk: layout.Disk, KeepRoot: layout.KeepRoot,
		SSHKeys: network.SSHKeys, NetworkConfig: network.Config, UserData: w.UserData}
}

// locateInRequest returns where the request has a field of a spec, such as ssh_keys[2] or network.vlan.
func locateInRequest(w types.TaskRequest, field string) string {
	name, rest := field, ""
	if i := strings.IndexAny(field, ".["); i >= 0 {
		name, rest = field[:i], field[i:]
	}
	if name == "hostname" {
		return "network_config.hostname"
	}
	// A stored refusal already names the request's own field.
	if !isSetting(name) || strings.HasPrefix(field, "network_config.") {
		return field
	}
	own, given := ownField(w, name)
	if given || reflect.ValueOf(w.Settings).IsZero() {
		return own + rest
	}
	return "settings." + field
}

// ownField returns the request's own field for a setting, and whether it has a value.
func ownField(w types.TaskRequest, setting string) (field string, given bool) {
	own := ownSettings(w)
	switch setting {
	case "image":
		return "os_type", own.Image != ""
	case "disk":
		return "disk_layout.disk", own.Disk != ""
	case "ssh_keys":
		return "network_config.ssh_keys", len(own.SSHKeys) > 0
	case "network_config":
		return "network_config.config", own.NetworkConfig != ""
	case "user_data":
		return "user_data", own.UserData != ""
	}
	return setting, false
}

// isSetting reports whether fleet.Settings has a field of this JSON name.
func isSetting(name string) bool {
	for field := range reflect.TypeFor[fleet.Settings]().Fields() {
		if strings.HasPrefix(field.Tag.Get("json"), name+",") {
			return true
		}
	}
	return false
}

// locatingErrors makes the errors of a handler name the fields as the request has them.
func locatingErrors[Out any](s *Server, handle func(context.Context, *taskIn) (Out, error)) func(context.Context, *taskIn) (Out, error) {
	return func(ctx context.Context, in *taskIn) (Out, error) {
		out, err := handle(ctx, in)
		if err == nil {
			return out, nil
		}
		p := s.problem(err)
		for i, e := range p.Errors {
			if field, ok := strings.CutPrefix(e.Location, "body."); ok {
				p.Errors[i].Location = "body." + locateInRequest(in.Body, field)
			}
		}
		return out, p
	}
}
