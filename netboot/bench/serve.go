package main

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"testing/fstest"
	"time"

	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/bootfile"
)

// serve is netboot as a node has it, without the rest of the node. The boot files are
// in memory, as those in the node's binary are.
func serve(args []string) error {
	if len(args) != 2 {
		return fmt.Errorf("serve DIRECTORY-OF-FILES DATA-DIRECTORY")
	}
	memory := fstest.MapFS{}
	for _, name := range []string{"undionly.kpxe", "snponly.efi"} {
		b, err := os.ReadFile(filepath.Join(args[0], name))
		if err != nil {
			return err
		}
		memory[name] = &fstest.MapFile{Data: b}
	}
	files, err := bootfile.LoadFiles(memory)
	if files == nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	s, err := netboot.New(netboot.Config{
		Interfaces: []netboot.Interface{{Name: serverDevice, Mode: netboot.ModeProxy}},
		DataDir:    args[1], BootPort: 80, Files: files, Fleet: nobody{}, Pin: "none", PathKey: [32]byte{1},
		Claim: func(string, netip.Addr) (string, error) { return "none", nil },
		Log:   slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn})), Now: time.Now,
	})
	if err != nil {
		return err
	}
	return s.Run(ctx)
}

// nobody is a fleet without machines.
type nobody struct{}

func (nobody) Decide(context.Context, netboot.Machine) netboot.Decision            { return netboot.Decision{} }
func (nobody) BootServed(context.Context, netboot.Machine, netboot.Decision) error { return nil }
func (nobody) Address(string) (netip.Addr, bool)                                   { return netip.Addr{}, false }
func (nobody) Taken(netip.Addr) bool                                               { return false }
