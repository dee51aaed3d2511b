//go:build soak

package operators

import (
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestManyRandomOperators(t *testing.T) { playSequences(t, testkit.Scaled(t, 10_000)) }

func TestManyRandomHolders(t *testing.T) { playHolders(t, testkit.Scaled(t, 10_000)) }

func TestManyRandomRollouts(t *testing.T) { playRollouts(t, testkit.Scaled(t, 10_000)) }

func TestManyRandomRolloutsUnderFaults(t *testing.T) {
	playRolloutsUnderFaults(t, testkit.Scaled(t, 10_000))
}

func TestManyRandomFollowers(t *testing.T) { playFollowers(t, testkit.Scaled(t, 10_000)) }

func TestManyRandomBootMedia(t *testing.T) { playMedia(t, testkit.Scaled(t, 10_000)) }

func TestManyRandomLeases(t *testing.T) { playLeases(t, testkit.Scaled(t, 10_000)) }

func TestManyRandomAddresses(t *testing.T) { playAddresses(t, testkit.Scaled(t, 10_000)) }

func TestManyRandomFaults(t *testing.T) { playFaults(t, testkit.Scaled(t, 10_000)) }

func TestManyRandomMixes(t *testing.T) { playMixes(t, testkit.Scaled(t, 10_000)) }

func TestManyRandomRestores(t *testing.T) { playRestores(t, testkit.Scaled(t, 10_000)) }
