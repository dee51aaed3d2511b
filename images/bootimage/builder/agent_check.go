package builder

import (
	"bytes"
	"debug/elf"
	"fmt"
	"slices"
)

// checkAgent refuses a program that the kernel for arch cannot start as /init. The machine would only panic, with
// no report to the node.
func checkAgent(agent []byte, arch string) error {
	const fix = "rebuild it with: make -B agent"
	program, err := elf.NewFile(bytes.NewReader(agent))
	if err != nil {
		return fmt.Errorf("the agent for %s is not a Linux program (%w); %s", arch, err, fix)
	}
	want := map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64}[arch]
	if program.Machine != want {
		return fmt.Errorf("the agent for %s was built for the wrong architecture (%s); %s", arch, program.Machine, fix)
	}
	if slices.ContainsFunc(program.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_INTERP }) {
		return fmt.Errorf("the agent for %s is dynamically linked, but the boot image has no libraries; %s", arch, fix)
	}
	return nil
}
