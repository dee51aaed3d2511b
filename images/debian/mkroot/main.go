// Command mkroot installs a Debian for tests, from the same mirror and with the same keys as the build.
//
//	mkroot RELEASE TARGET [OPTION OF MMDEBSTRAP...]
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"

	"github.com/lpmos/lpmos/images/debian"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) < 2 {
		return errors.New("usage: mkroot RELEASE TARGET [MMDEBSTRAP-OPTION...]")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	work, err := os.MkdirTemp("", "lpmos-mkroot-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(work) }()
	cmd, err := debian.Bootstrap(ctx, work, args[0], args[1], args[2:]...)
	if err != nil {
		return err
	}
	said, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("mmdebstrap: %w\n%s", err, said[max(0, len(said)-3000):])
	}
	return nil
}
