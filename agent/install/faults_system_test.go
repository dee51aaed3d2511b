//go:build system

package install

import (
	"math"
	"testing"
)

func TestAnInstallOutlivesItsNodeAtEveryMoment(t *testing.T) { outliveTheNode(t, true) }

func TestPowerCutAtEveryWrite(t *testing.T) { cutThePower(t, 1) }

func TestPowerCutAtEveryWriteOfAMirror(t *testing.T) { cutAMirror(t, math.MaxInt) }
