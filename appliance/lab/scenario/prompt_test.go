package scenario

import (
	"context"
	"errors"
	"regexp"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
)

var errWaitsForever = errors.New("no console line matches")

type recordedConsole []string

func (c recordedConsole) WaitSerial(_ context.Context, _, pattern string, from int) (lab.Match, error) {
	wanted := regexp.MustCompile(pattern)
	for i := from; i < len(c); i++ {
		if wanted.MatchString(c[i]) {
			return lab.Match{Line: i, Text: c[i]}, nil
		}
	}
	return lab.Match{}, errWaitsForever
}

func TestABootWithoutASerialPortEndsTheWaitForItsPrompt(t *testing.T) {
	console := recordedConsole{
		"[ TIME ] Timed out waiting for device …dev-ttyS0.device - /dev/ttyS0.",
		"[DEPEND] Dependency failed for seri…rvice - Serial Getty on ttyS0.",
		// The next boot loses only a disk, which does not prevent a login.
		"[ TIME ] Timed out waiting for device …vice - /dev/disk/by-label/ESP.",
		"m1-bios login: ",
	}
	_, err := waitForPrompt(t.Context(), console[:2], "m1", "m1-bios", 0)
	if err == nil || errors.Is(err, errWaitsForever) {
		t.Errorf("first boot: got %v, want an error about the slow boot", err)
	}
	found, err := waitForPrompt(t.Context(), console, "m1", "m1-bios", 2)
	if err != nil || found.Line != 3 {
		t.Errorf("second boot: got line %d and %v, want the prompt in line 3", found.Line, err)
	}
}
