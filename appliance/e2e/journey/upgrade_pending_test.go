//go:build system

package journey

import (
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"

	"github.com/lpmos/lpmos/appliance/lab/sim"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/ui/api/types"
)

// effects counts what has been done to a simulated machine.
type effects struct {
	PowerOffs, Installs, Installers, BIOSWrites int
}

func (m *restarted) effects() effects {
	return effects{
		PowerOffs:  m.test.powerOffs(),
		Installs:   int(m.writes.arrivals.Load()),
		Installers: m.output.count(sim.InstallerStartedLine),
		BIOSWrites: m.bmc.BIOSWrites(),
	}
}

func effectsOn(machines []*restarted) map[string]effects {
	byMAC := map[string]effects{}
	for _, m := range machines {
		byMAC[m.mac] = m.effects()
	}
	return byMAC
}

func (m *restarted) wantEffects(want effects) {
	m.Helper()
	if got := m.effects(); got != want {
		m.Errorf("%s has had %+v, want %+v", m.mac, got, want)
	}
}

// newInstalled returns a machine that runs an OS which LPMOS has installed.
func (s *site) newInstalled(vendor string, number int) *restarted {
	s.Helper()
	m := s.newRestartedOf(vendor, number)
	m.install(s.hosts[0])
	m.awaitTasks()
	return m
}

func (s *site) addInstallerProfile() {
	s.Helper()
	first := s.hosts[0]
	s.must(os.WriteFile(first.root+"/ks.cfg", []byte("report {{up}}\nignoredisk --only-use={{disk}}\nclearpart --all\n"), 0o600))
	first.run(`echo not a kernel >vmlinuz
		lpmos profile add installer --kernel vmlinuz --answer ks.cfg --args 'inst.ks={{answers}}ks.cfg'`)
}

// pendingInstaller is a machine that is held in its POST, with an approval to boot an installer that erases its OS.
type pendingInstaller struct{ *restarted }

func (s *site) newPendingInstaller(number int) pendingInstaller {
	s.Helper()
	first, m := s.hosts[0], s.newInstalled("", number)
	serial := m.tasks(first)[0].Plan.Erase.Serial
	m.test.hold()
	first.run(fmt.Sprintf("lpmos machine boot %s installer --restart --confirm 1 --yes --expect-serial %s", m.mac, serial))
	s.await(m.mac+" is in its POST", func(context.Context) error {
		if !m.test.isTesting() {
			return errors.New("it has not been rebooted")
		}
		return nil
	})
	return pendingInstaller{m}
}

// finish lets the machine boot. Nobody approves again, so the installer runs only if the approval has lasted.
func (m pendingInstaller) finish() {
	m.Helper()
	m.must(m.test.release())
	for _, h := range m.hosts {
		m.await(h.name+" knows that the installer's OS has come up", func(ctx context.Context) error {
			got, err := h.Machine(ctx, m.mac)
			if err != nil {
				return err
			}
			if got.NextBoot != nil || got.LastBoot == nil || got.LastBoot.CameUp == nil {
				return fmt.Errorf("it is %s: %s", got.State, got.Detail)
			}
			return nil
		})
	}
}

// pendingBIOSValue is a running server whose BMC will change a BIOS setting at its next boot.
type pendingBIOSValue struct{ *restarted }

const pendingSetting, pendingValue = "SriovGlobalEnable", "Enabled"

func (s *site) newPendingBIOSValue(number int) pendingBIOSValue {
	s.Helper()
	m := pendingBIOSValue{s.newInstalled(bmcsim.Dell, number)}
	s.hosts[0].run(fmt.Sprintf("lpmos machine bios %s %s=%s --confirm 1", m.mac, pendingSetting, pendingValue))
	m.wantPending()
	return m
}

func (m pendingBIOSValue) wantPending() {
	m.Helper()
	m.awaitSetting("Disabled", new(pendingValue))
}

// awaitSetting reads the setting through every node. One that has just started may not reach the BMC yet.
func (m pendingBIOSValue) awaitSetting(current string, pending *string) {
	m.Helper()
	for _, h := range m.hosts {
		m.await(h.name+" shows "+pendingSetting, func(ctx context.Context) error {
			bios, err := h.BIOS(ctx, m.mac)
			if err != nil {
				return err
			}
			isWanted := func(s types.BIOSSetting) bool {
				return s.Name == pendingSetting && s.Value == current && reflect.DeepEqual(s.Pending, pending)
			}
			if !slices.ContainsFunc(bios.Settings, isWanted) {
				return fmt.Errorf("it has %+v", bios.Settings)
			}
			return nil
		})
	}
}

// finish repeats the change with a reboot, which has to apply the pending value without sending it again.
func (m pendingBIOSValue) finish() {
	m.Helper()
	want := m.effects()
	want.PowerOffs++
	m.hosts[0].run(fmt.Sprintf("lpmos machine bios %s %s=%s --restart --confirm 1", m.mac, pendingSetting, pendingValue))
	m.awaitSetting(pendingValue, nil)
	m.wantEffects(want)
}
