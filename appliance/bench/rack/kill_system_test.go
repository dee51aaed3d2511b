//go:build system

package main

import "testing"

func TestASwarmSurvivesAnyKill(t *testing.T) { killInSwarms(t, 2) }
