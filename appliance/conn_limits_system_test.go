//go:build system

package appliance

import "testing"

func TestThousandsOfSlowSocketsAreCut(t *testing.T) { slowSockets(t, 20, 25) }
