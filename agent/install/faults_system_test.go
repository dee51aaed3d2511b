//go:build system

package install

import (
	"math"
	"testing"
)

//tier:no-qemu
func TestAnInstallOutlivesItsNodeAtEveryMoment(t *testing.T) { outliveTheNode(t, true) }

//tier:no-qemu
func TestPowerCutAtEveryWrite(t *testing.T) { cutThePower(t, 1) }

//tier:no-qemu
func TestPowerCutAtEveryWriteOfAMirror(t *testing.T) { cutAMirror(t, math.MaxInt) }
