package ipmi

import (
	"context"
	"fmt"
	"testing"
)

type willing struct{}

func (willing) Ask(context.Context, Command, ...byte) ([]byte, error) { return nil, nil }

func TestOnlyQuestionsReachAReadOnlyBMC(t *testing.T) {
	var commands, parameters []int
	for n := range 1 << 16 {
		if _, err := ReadOnly(willing{}).Ask(t.Context(), Command(n), 1, parameterMAC); err == nil {
			commands = append(commands, n)
		}
	}
	for n := range 256 {
		if _, err := ReadOnly(willing{}).Ask(t.Context(), getLANParameter, 1, byte(n)); err == nil {
			parameters = append(parameters, n)
		}
	}
	if got := fmt.Sprintf("%x %x", commands, parameters); got != "[601 642 c02] [3 5]" {
		t.Errorf("these commands and LAN parameters get through: %s", got)
	}
}
