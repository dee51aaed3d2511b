package builder

import (
	"debug/elf"
	"encoding/binary"
	"testing"
)

func TestAnAgentMustFitItsKernel(t *testing.T) {
	t.Parallel()
	program := func(machine elf.Machine, segment elf.ProgType) []byte {
		data, err := binary.Append(nil, binary.LittleEndian, struct {
			Header  elf.Header64
			Segment elf.Prog64
		}{
			elf.Header64{Ident: [16]byte{0x7f, 'E', 'L', 'F', 2, 1, 1}, Machine: uint16(machine), Version: 1, Phoff: 64, Phentsize: 56, Phnum: 1},
			elf.Prog64{Type: uint32(segment)},
		})
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	for _, c := range []struct {
		name, arch string
		agent      []byte
		want       bool
	}{
		{"x86-64", "amd64", program(elf.EM_X86_64, elf.PT_LOAD), true},
		{"ARM", "arm64", program(elf.EM_AARCH64, elf.PT_LOAD), true},
		{"ARM", "amd64", program(elf.EM_AARCH64, elf.PT_LOAD), false},
		{"x86-64", "arm64", program(elf.EM_X86_64, elf.PT_LOAD), false},
		{"dynamic", "amd64", program(elf.EM_X86_64, elf.PT_INTERP), false},
		{"empty", "amd64", nil, false},
	} {
		if err := checkAgent(c.agent, c.arch); (err == nil) != c.want {
			t.Errorf("%s agent for %s: got %v, want accepted: %t", c.name, c.arch, err, c.want)
		}
	}
}
