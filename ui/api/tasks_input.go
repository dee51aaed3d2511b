package api

import (
	"fmt"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/cloudinit"
	"github.com/lpmos/lpmos/ui/textfile"
)

// tidy normalises typed or pasted input for the rules: the MAC's notation, byte-order marks, line
// endings. Before anything is erased, it refuses what the installed system cannot use and warns of
// what it may ignore.
func (w Wish) tidy() (_ Wish, warnings []string, err error) {
	if w.TargetMAC != "" {
		if w.TargetMAC, err = wire.ParseMAC(w.TargetMAC); err != nil {
			return w, nil, fieldProblem("target_mac", err.Error())
		}
	}
	if w.UserData, err = textfile.Decode("user data", []byte(w.UserData)); err != nil {
		return w, nil, fieldProblem("user_data", err.Error())
	}
	if w.DiskLayout != nil {
		layout := *w.DiskLayout
		layout.Disk = strings.TrimSpace(layout.Disk)
		if err := fleet.CheckDisk(layout.Disk); err != nil {
			return w, nil, err
		}
		w.DiskLayout = &layout
	}
	if w.NetworkConfig != nil {
		network := *w.NetworkConfig
		if network.Config, err = textfile.Decode("network configuration", []byte(network.Config)); err != nil {
			return w, nil, fieldProblem("network_config.config", err.Error())
		}
		network.SSHKeys = nil
		for _, pasted := range w.NetworkConfig.SSHKeys {
			network.SSHKeys = append(network.SSHKeys, textfile.Lines(pasted)...)
		}
		w.NetworkConfig = &network
	}
	warnings, err = firstBoot(w.UserData, w.spec().NetworkConfig.Config)
	return w, warnings, err
}

// firstBoot checks the user data and the network configuration.
func firstBoot(userData, network string) (warnings []string, err error) {
	for _, text := range []struct {
		field, name, text string
		check             func(string) ([]string, error)
	}{
		{"user_data", "user data", userData, cloudinit.CheckUserData},
		{"network_config.config", "network configuration", network, cloudinit.CheckNetwork},
	} {
		if len(text.text) > 64<<10 { // the rules refuse it
			continue
		}
		found, err := text.check(text.text)
		if err != nil {
			return nil, fieldProblem(text.field, text.name+", "+err.Error())
		}
		if i := strings.IndexRune(text.text, '\uFFFD'); i >= 0 {
			found = append(found, fmt.Sprintf("line %d: a character was lost because the file was not saved as UTF-8", strings.Count(text.text[:i], "\n")+1))
		}
		for _, w := range found {
			warnings = append(warnings, text.name+", "+w)
		}
	}
	return warnings, nil
}
