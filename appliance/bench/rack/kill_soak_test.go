//go:build soak

package main

import (
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestASwarmSurvivesManyKills(t *testing.T) { killInSwarms(t, testkit.Scaled(t, 20)) }
