package lab

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// Check returns the error with which Start would refuse these options on this host. It changes nothing, so
// callers can ask before they prepare something slow, such as a boot image.
func (o Options) Check() error {
	_, err := o.checked()
	return err
}

// checked returns the options with their defaults, if they are valid and this host has what they need.
func (o Options) checked() (Options, error) {
	o, err := o.withDefaults()
	if err != nil {
		return o, fmt.Errorf("lab: %w", err)
	}
	missing := checkNeeds(needs(o), hasProgramOrFile)
	if !o.Simulated {
		missing = errors.Join(missing, checkTun())
	}
	if missing != nil {
		return o, fmt.Errorf("lab: %w", missing)
	}
	return o, nil
}

// need is a program or file and the Debian package that has it.
type need struct {
	what, deb string
}

// needs lists what a rack with these options cannot do without.
func needs(o Options) []need {
	list := []need{{"ip", "iproute2"}}
	if !o.Simulated {
		list = append(list, need{qemuProgram, "qemu-system-x86"}) // it brings the cards' boot ROMs, wherever the distribution keeps them
		if slices.Contains(o.Firmware, "uefi") {
			list = append(list, need{ovmfCode, "ovmf"}, need{ovmfVars, "ovmf"})
		}
	}
	if o.TPM {
		list = append(list, need{tpmProgram, "swtpm"})
	}
	if o.ExternalDHCP || hasFar(machines(o)) {
		list = append(list, need{"dnsmasq", "dnsmasq-base"})
	}
	return list
}

// checkNeeds says in one error everything that is missing and how to get it.
// has tells whether a program (a bare name) or a file (a path) exists.
func checkNeeds(list []need, has func(string) bool) error {
	var missing, packages []string
	for _, n := range list {
		if has(n.what) {
			continue
		}
		missing = append(missing, n.what)
		if !slices.Contains(packages, n.deb) {
			packages = append(packages, n.deb)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return fmt.Errorf("the lab requires %s; run \"apt-get install %s\"",
		strings.Join(missing, ", "), strings.Join(packages, " "))
}

func hasProgramOrFile(what string) bool {
	if strings.HasPrefix(what, "/") {
		_, err := os.Stat(what)
		return err == nil
	}
	_, err := exec.LookPath(what)
	return err == nil
}

// checkTun opens the only host device that a rack needs.
func checkTun() error {
	f, err := os.OpenFile("/dev/net/tun", os.O_RDWR, 0)
	if errors.Is(err, os.ErrPermission) {
		return fmt.Errorf("%w: run as root, or give your user access to the device", err)
	}
	if err != nil {
		return fmt.Errorf("%w: load the kernel's tun module", err)
	}
	return f.Close()
}
