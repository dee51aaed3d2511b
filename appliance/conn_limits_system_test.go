//go:build system

package appliance

import "testing"

//tier:no-qemu
func TestThousandsOfSlowSocketsAreCut(t *testing.T) { slowSockets(t, 20, 25) }
