package appliance

import (
	"context"
	"log/slog"
	"os"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/appliance/config"
)

func TestReloadSetsTheLogLevel(t *testing.T) {
	t.Parallel()
	cfg, _, err := config.Load("", func(string) string { return "" },
		map[string]string{"data_dir": t.TempDir() + "/data", "listen": "127.0.0.1:0", "cluster_listen": "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	requests := make(chan os.Signal, 1)
	requests <- syscall.SIGHUP
	process := &Process{Reload: requests, LogLevel: new(slog.LevelVar), Load: func() (config.Config, config.Origins, error) {
		stop() // Run waits for a reload that has begun
		next := cfg
		next.LogLevel = "debug"
		return next, nil, nil
	}}
	if err := Run(ctx, cfg, "test", slog.New(slog.DiscardHandler), process, Welcome{}); err != nil {
		t.Fatal(err)
	}
	if got := process.LogLevel.Level(); got != slog.LevelDebug {
		t.Errorf("the level is %s, want DEBUG", got)
	}
}
