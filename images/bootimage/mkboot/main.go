// Command mkboot makes the boot image that is embedded in the node. Run it through "make boot-image".
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"

	"github.com/lpmos/lpmos/images/bootimage/builder"
	"github.com/lpmos/lpmos/images/debian"
)

const sbatAdvice = `The build stopped because an OS with a revoked bootloader would stop booting, even without an install.
If your machines do not use Secure Boot, or their bootloaders meet that level, repeat the make command with:
  ACCEPT_SBAT_LEVEL=%s
See docs/secure-boot.md.
`

func main() {
	agent := flag.String("agent", "bin/lpmos-agent", "the agent's static binary, which becomes /init")
	agentARM64 := flag.String("agent-arm64", "", "static agent binary for arm64; without it, the image boots only x86-64 machines")
	out := flag.String("out", "images/bootimage/assets", "output directory")
	cache := flag.String("cache", "build/cache", "cache directory for downloaded packages")
	levels := flag.String("accept-sbat-level", "", "SBAT levels that shim may set besides the expected one, separated by commas")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	packages := debian.Cache{Dir: *cache, Log: func(format string, args ...any) {
		fmt.Fprintf(os.Stderr, format+"\n", args...)
	}}
	more := builder.Additions{SBATLevels: strings.FieldsFunc(*levels, func(r rune) bool { return r == ',' })}
	if err := run(ctx, packages, more, *agent, *agentARM64, *out); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		if changed, ok := errors.AsType[*builder.SBATLevelError](err); ok {
			fmt.Fprintf(os.Stderr, sbatAdvice, strings.Join(append(more.SBATLevels, changed.Level.Date), ","))
		}
		os.Exit(1)
	}
}

func run(ctx context.Context, packages debian.Cache, more builder.Additions, agent, agentARM64, out string) (err error) {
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
		return builder.BuildX86(ctx, packages, built, more, out)
	}
	return builder.Build(ctx, packages, built, more, out)
}
