package agent

import (
	"strings"
	"testing"
	"time"
)

func TestThePairingCodeStaysOnTheMachine(t *testing.T) {
	t.Parallel()
	var screen strings.Builder
	c := NewConsole(&screen, time.Now)
	c.Banner("K7-Q2", [2]string{"serial", "S123"})
	sent := strings.Join(c.takeLines().Lines, "\n")
	if !strings.Contains(screen.String(), "K7-Q2") || strings.Contains(sent, "K7-Q2") || !strings.Contains(sent, "S123") {
		t.Errorf("shown:\n%s\nsent:\n%s", &screen, sent)
	}
}
