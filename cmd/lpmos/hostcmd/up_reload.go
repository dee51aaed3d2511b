//go:build linux

package hostcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

// catchHangups delivers SIGHUP for the rest of the process's life, so that it cannot cut a shutdown
// short either. One that arrives during startup waits in the channel.
func catchHangups() <-chan os.Signal {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	// A hangup also ends the tee or ssh that reads the log, and the next line would kill the node.
	signal.Ignore(syscall.SIGPIPE)
	return hangups
}

// reloader returns a function that loads the configuration again. It remembers the file's name: a
// default file that is gone, or hidden from the node's user, must not pass for an empty configuration.
func reloader(cmd *cobra.Command, flags map[string]string) func() (config.Config, config.Origins, error) {
	file := cli.ConfigFile(cmd)
	return func() (config.Config, config.Origins, error) {
		file = cmp.Or(file, cli.ConfigFile(cmd))
		// A pipe would block, or be empty the second time.
		if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() && file != os.DevNull {
			return config.Config{}, nil, fmt.Errorf("%s is not a regular file, so it can be read only at startup", file)
		}
		cfg, from, err := config.LoadToReload(file, os.Getenv, flags)
		var mistake *config.Error
		switch {
		case errors.Is(err, fs.ErrPermission):
			err = fmt.Errorf("%w; the node runs as user %d, who needs access to the file and its directories: chmod a+r %s", err, os.Getuid(), file)
		case errors.As(err, &mistake) && mistake.Hint != "":
			err = fmt.Errorf("%w; %s", err, mistake.Hint)
		}
		return cfg, from, err
	}
}
