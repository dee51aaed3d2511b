// Command mkboot makes the boot image that is embedded in the node. Run it through "make boot-image".
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"

	"github.com/lpmos/lpmos/images/bootimage/builder"
	"github.com/lpmos/lpmos/images/debian"
)

func main() {
	agent := flag.String("agent", "bin/lpmos-agent", "the agent's static binary, which becomes /init")
	agentARM64 := flag.String("agent-arm64", "", "static agent binary for arm64; without it, the image boots only x86-64 machines")
	out := flag.String("out", "images/bootimage/assets", "output directory")
	cache := flag.String("cache", "build/cache", "cache directory for downloaded packages")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	packages := debian.Cache{Dir: *cache, Log: func(format string, args ...any) {
		fmt.Fprintf(os.Stderr, format+"\n", args...)
	}}
	if err := run(ctx, packages, *agent, *agentARM64, *out); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		if _, changed := errors.AsType[*builder.SBATLevelError](err); changed {
			fmt.Fprintln(os.Stderr, "Decide whether LPMOS may revoke those bootloaders on its users' servers. If so, change SBATLevel "+
				"in images/bootimage/sbat.go and update docs/secure-boot.md. If not, build from a mirror that has the earlier shim-signed.")
		}
		os.Exit(1)
	}
}

func run(ctx context.Context, packages debian.Cache, agent, agentARM64, out string) (err error) {
	agents := map[string][]byte{}
	for arch, path := range map[string]string{"amd64": agent, "arm64": agentARM64} {
		if path == "" {
			continue
		}
		if agents[arch], err = os.ReadFile(path); err != nil {
			return fmt.Errorf("cannot read the agent binary: %w; run: make agent", err)
		}
	}
	built := func(_ context.Context, arch string) ([]byte, error) { return agents[arch], nil }
	if agentARM64 == "" {
		return builder.BuildX86(ctx, packages, built, out)
	}
	return builder.Build(ctx, packages, built, builder.Additions{}, out)
}
