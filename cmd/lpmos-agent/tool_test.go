package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/kmsg"
)

func TestTheArgumentsOfRecord(t *testing.T) {
	for line, want := range map[string]recordArgs{
		"--record":                  {file: defaultFile},
		"--no-lldp --record a.json": {file: "a.json", noLLDP: true},
	} {
		if got, valid := parseRecord(strings.Fields(line)); got != want || !valid || !isTool(strings.Fields(line)) {
			t.Errorf("%s: %+v, %t", line, got, valid)
		}
	}
	for _, line := range []string{"--no-lldp", "a.json", "--record a b", "--record --erase"} {
		if _, valid := parseRecord(strings.Fields(line)); valid {
			t.Errorf("%s is taken", line)
		}
	}
	if isTool(nil) || isTool([]string{"splash"}) {
		t.Error("a machine that is booted would not start its agent")
	}
}

func TestTheConsoleGetsOneScreenOfTheKernelsLog(t *testing.T) {
	records := make([]kmsg.Record, 500)
	records[499].Text = "probe failed"
	var lines []string
	showKernelLog(func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }, records)
	if len(lines) != 1+consoleLines || !strings.HasSuffix(lines[consoleLines], "probe failed") {
		t.Errorf("the console says %q", lines)
	}
}
