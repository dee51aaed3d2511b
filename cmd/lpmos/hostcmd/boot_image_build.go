//go:build linux

package hostcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/lpmos/lpmos"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/host/datadir"
	"github.com/lpmos/lpmos/appliance/hostnet"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/images/bootimage"
	"github.com/lpmos/lpmos/images/bootimage/builder"
	"github.com/lpmos/lpmos/images/debian"
	"github.com/lpmos/lpmos/netboot"
)

// buildBootImage builds the image into a data directory, and tells progress of each step.
func buildBootImage(ctx context.Context, dataDir string, more builder.Additions, progress func(string, ...any)) error {
	return storeBootImage(dataDir, func(w io.Writer) error {
		err := writeNewBootImage(ctx, w, more, progress)
		if bad, ok := errors.AsType[*builder.AdditionError](err); ok && ctx.Err() == nil {
			return fmt.Errorf("--%w", bad) // its kind is the flag
		}
		if changed, ok := errors.AsType[*builder.SBATLevelError](err); ok {
			return &cli.Hinted{Err: changed, Hint: sbatLevelHint(changed)}
		}
		if err != nil {
			return &cli.Hinted{Err: fmt.Errorf("failed to build the boot image: %w", cmp.Or(ctx.Err(), err)),
				Hint: "building requires apt, a Debian mirror and Go; alternatively, run lpmos boot-image import FILE with lpmos-boot-image_VERSION.zip from a release, or with another node's export"}
		}
		return nil
	})
}

func writeNewBootImage(ctx context.Context, w io.Writer, more builder.Additions, progress func(string, ...any)) error {
	if err := debian.CheckTools(); err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "lpmos-boot-image-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	agent, err := builder.Compiler(ctx, lpmos.AgentSource, cli.Version, filepath.Join(work, "source"), progress)
	if err != nil {
		return err
	}
	cache, _ := os.UserCacheDir() // a service has none
	packages := debian.Cache{Dir: filepath.Join(cmp.Or(cache, work), "lpmos", "packages"), Log: progress}
	if err := builder.Build(ctx, packages, agent, more, work); err != nil {
		return err
	}
	image, err := bootimage.New(os.DirFS(work), ownStamp())
	if err != nil {
		return err
	}
	return image.Export(w)
}

// nodeBootImage returns the files for lpmos up, and builds them if the node needs them and has none. It
// comes before appliance.Confine, after which no program can be started.
func nodeBootImage(ctx context.Context, cfg config.Config, log *slog.Logger) (fs.FS, error) {
	image, warning, err := openBootImage(cfg.DataDir)
	if err != nil && len(cfg.Interfaces) == 0 {
		log.Info("this node has no boot image; it is only required once the node serves a network", "reason", err)
		return bootimage.Files(), nil
	}
	if errors.Is(err, errNoBootImage) {
		used := hostnet.Recall(cfg, datadir.Raft(cfg.DataDir), log)
		if err := checkServed(used.WithoutAbsent(cfg)); err != nil {
			return nil, err
		}
		log.Info("this node has no boot image yet; starting a one-time build from Debian packages, which takes a few minutes (to use a prebuilt boot image, run lpmos boot-image import FILE)")
		progress := func(format string, args ...any) {
			log.Info("building the boot image", "step", fmt.Sprintf(format, args...))
		}
		if err := buildBootImage(ctx, cfg.DataDir, builder.Additions{}, progress); err != nil {
			return nil, err
		}
		image, warning, err = openBootImage(cfg.DataDir)
	}
	if err != nil {
		return nil, err
	}
	if warning != "" {
		log.Warn("the stored boot image does not match this binary", "reason", warning)
	}
	return image, nil
}

// checkServed finds a mistyped interface before minutes are spent on a build.
func checkServed(cfg config.Config) error {
	for _, c := range cfg.Interfaces {
		i, err := c.Netboot()
		if err == nil && c.Answers() && c.Mode != config.ModeIPv6 {
			_, err = netboot.ServedNetworks(i)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// RackBootImage returns the files for a virtual rack. Its nodes cannot reach a mirror, so a program
// without a boot image builds one for all of them, in the user's cache.
func RackBootImage(ctx context.Context, progress io.Writer) (fs.FS, error) {
	if os.Getenv(bootImageVariable) != "" || bootimage.Check() == nil {
		return inheritedBootImage()
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return nil, fmt.Errorf("cannot find a directory for the boot image: %w", err)
	}
	dir := filepath.Join(cache, "lpmos", "lab")
	image, warning, err := openBootImage(dir)
	if err != nil || warning != "" {
		_, _ = fmt.Fprintln(progress, "There is no boot image for this version yet. Starting a one-time build, which takes a few minutes.")
		if err := buildBootImage(ctx, dir, builder.Additions{}, linesTo(progress)); err != nil {
			return nil, &cli.Hinted{Err: err, Hint: "building requires apt, a Debian mirror and Go; set " + bootImageVariable + "=FILE to use the boot image from a release instead"}
		}
		if image, _, err = openBootImage(dir); err != nil {
			return nil, err
		}
	}
	return image, os.Setenv(bootImageVariable, image.Path)
}
