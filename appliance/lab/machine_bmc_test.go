package lab

import (
	"io"
	"testing"
)

func TestUnreadSerialLineDoesNotStallTheMachine(t *testing.T) {
	t.Parallel()
	g := &guest{}
	line, err := g.Serial()
	if err != nil {
		t.Fatal(err)
	}
	defer line.Close()
	if _, err := line.Write([]byte("typed while it is off")); err != nil {
		t.Fatal(err)
	}
	for range 2 * tapBacklog {
		g.taps.Write([]byte("ab"))
	}
	got := make([]byte, 4)
	if _, err := io.ReadFull(line, got); err != nil || string(got) != "abab" {
		t.Errorf("read %q, %v", got, err)
	}
}
