//go:build system

package main

import "testing"

//tier:no-qemu
func TestASwarmSurvivesAnyKill(t *testing.T) { killInSwarms(t, 2) }
