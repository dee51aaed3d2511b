package boot

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// devices returns the modalias of every device. Most have a file of that name on their bus.
func devices(sys string) []string {
	list := readAll(sys, "bus/*/devices/*/modalias")
	// The drivers of memory controllers (EDAC) go by the model of the processor.
	list = append(list, readAll(sys, "devices/system/cpu/modalias")...)
	// Some NICs, such as ConnectX-3, need a second driver for their ports.
	for _, event := range readAll(sys, "bus/auxiliary/devices/*/uevent") {
		_, rest, _ := strings.Cut(event, "MODALIAS=")
		modalias, _, _ := strings.Cut(rest, "\n")
		list = append(list, modalias)
	}
	// The chip between a port and its cable. The kernel would ask modprobe, which is not there.
	for _, text := range readAll(sys, "bus/mdio_bus/devices/*/phy_id") {
		id, err := strconv.ParseUint(text, 0, 32)
		if err == nil {
			list = append(list, fmt.Sprintf("mdio:%032b", id))
		}
	}
	return list
}

// readAll returns the text of the files that match a pattern. A device may vanish meanwhile.
func readAll(dir, pattern string) (texts []string) {
	files, _ := filepath.Glob(filepath.Join(dir, pattern))
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err == nil {
			texts = append(texts, strings.TrimSpace(string(text)))
		}
	}
	return texts
}
