package bmcsim

// The other systems that a BMC may list. None of them can be switched.
const (
	neighbourPath = rootPath + "/Systems/0"
	boardPath     = rootPath + "/Systems/GPU_Tray"
	dpuPath       = rootPath + "/Systems/SmartNIC"
	emptySlotPath = rootPath + "/Systems/2"
)

func (b *BMC) systemPaths() []string {
	if b.has("empty-slot") {
		return append([]string{emptySlotPath}, b.presentSystems()...)
	}
	return b.presentSystems()
}

func (b *BMC) presentSystems() []string {
	switch {
	case b.has("no-systems"):
		return nil
	case b.has("several-systems") || b.has("twin-system") || b.has("serial-twin"):
		return []string{neighbourPath, systemPath}
	case b.has("gpu-board"):
		return []string{boardPath, systemPath}
	case b.has("dpu"):
		return []string{systemPath, dpuPath}
	}
	return []string{systemPath}
}

func (b *BMC) otherSystem(at string) object {
	system := object{"UUID": "0b5c1a52-7e0f-4c55-9d3b-000000000000", "SerialNumber": "NEIGHBOUR", "PowerState": "On"}
	if at == boardPath {
		system["SerialNumber"] = b.config.Serial
		return system
	}
	system["Boot"] = b.boot(override{})
	system["Links"] = object{"ManagedBy": []object{b.link(managerPath)}}
	if at == dpuPath {
		system["SystemType"] = "DPU"
	}
	if b.has("twin-system") || b.has("serial-twin") {
		system["SerialNumber"] = b.config.Serial
	}
	if b.has("twin-system") {
		system["UUID"] = b.config.UUID
	}
	return system
}
