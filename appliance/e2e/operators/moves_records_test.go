package operators

import (
	"encoding/json"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	sitefile "github.com/lpmos/lpmos/ui/site"
)

// These moves change what a later reinstall starts from.

var presets = []string{"web", "files"}

// layouts are the sets of data disks that people ask for.
var layouts = []fleet.DataDisks{
	{Count: 1, Mount: "/srv"},
	{Mount: "/data/{n}"},
	{Count: 2, RAID: wire.RAID1, Mount: "/srv"},
	{RAID: wire.RAID1, Mount: "/srv"},
	{Count: 1, Volumes: []fleet.DataVolume{{Mount: "/var/lib/docker"}}},
	{Volumes: []fleet.DataVolume{{Mount: "/var/lib/docker"}}},
}

func (w *world) newPreset(name string) fleet.Preset {
	s := fleet.Settings{Image: image, Mirror: w.chance(15), FastBoot: w.chance(15)}
	if name == "files" || w.chance(20) {
		s.Data = []fleet.DataDisks{pick(w, layouts)}
	}
	if w.chance(40) {
		s.OldData = pick(w, []fleet.OldData{fleet.KeepData, fleet.EraseData})
	}
	if w.chance(35) {
		s.EraseOthers = pick(w, []wire.EraseMethod{wire.EraseQuick, wire.EraseClear})
	}
	if w.chance(10) {
		s.Disk = "largest"
	}
	return fleet.Preset{Name: name, Settings: s}
}

func (w *world) changeRecords() {
	pick(w, []func(){w.changePreset, w.setRecord, w.applySite, w.declareAnew})()
}

func (w *world) changePreset() {
	name := pick(w, presets)
	w.send(w.human(), "PUT /presets/"+name, w.newPreset(name), nil)
}

func (w *world) setRecord() {
	h := pick(w, w.hosts)
	flag := "--preset=" + pick(w, presets)
	if w.chance(25) {
		flag = "--disk=" + pick(w, []string{"smallest", pick(w, h.disks).serial})
	}
	w.lpmos(w.human(), "", "machine", "set", h.name, flag)
}

// applySite declares every machine, also the forgotten ones, and may change a preset.
func (w *world) applySite() {
	var s sitefile.Site
	if w.chance(40) {
		p := w.newPreset(pick(w, presets))
		s.Presets = []sitefile.Preset{{Name: p.Name, Settings: p.Settings}}
	}
	for _, h := range w.hosts {
		m := sitefile.Machine{Name: h.name, MACs: []string{h.mac}, BMC: h.bmcAddress}
		if w.chance(80) {
			m.Preset = pick(w, presets)
		}
		s.Machines = append(s.Machines, m)
	}
	text, _ := json.Marshal(s) // it has only text and lists, and JSON is YAML
	if w.lpmos(anna, string(text), "apply", "-f", "-").err == nil {
		w.count(siteApplied)
	}
}

// declareAnew leaves a machine with a record that knows nothing of its past.
func (w *world) declareAnew() {
	w.forget()
	w.applySite()
}
