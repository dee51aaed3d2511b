//go:build soak

package operators

import (
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestManyRandomOperators(t *testing.T) { playSequences(t, testkit.Scaled(t, 10_000)) }

func TestManyRandomHolders(t *testing.T) { playHolders(t, testkit.Scaled(t, 10_000)) }
