package pxeclient

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"path"
	"strings"

	"github.com/lpmos/lpmos/netboot/pxe"
)

// BootIPv6 is Boot over IPv6, where UEFI firmware loads either the agent's unified image or GRUB, and never iPXE.
// The unified image is returned as NBP, with the command line still inside.
func (c *Client) BootIPv6(ctx context.Context) (res Result, err error) {
	if c.Shape != UEFI && c.Shape != UEFIHTTP {
		return res, fmt.Errorf("client type %q cannot boot over IPv6", c.Shape)
	}
	res.Firmware, err = c.DHCPv6(ctx)
	if err != nil {
		return res, fmt.Errorf("%s: %w", c.Shape, err)
	}
	file, err := url.Parse(res.Firmware.File)
	if err != nil {
		return res, fmt.Errorf("%s: %w", c.Shape, err)
	}
	res.NBP, err = c.download(ctx, StepLoader, file)
	if err != nil {
		return res, fmt.Errorf("%s: load %s: %w", c.Shape, file, err)
	}
	if path.Base(file.Path) == pxe.FileAgent {
		res.Outcome = Kernel
		return res, nil
	}
	if err := c.runGRUB(ctx, &url.URL{Scheme: "tftp", Host: file.Host, Path: "/grub/x86_64-efi/grub.cfg"}, &res); err != nil {
		return res, fmt.Errorf("GRUB: %w", err)
	}
	return res, nil
}

func (c *Client) download(ctx context.Context, step string, file *url.URL) (content []byte, err error) {
	began := c.now()
	defer func() { c.tell(step, c.now().Sub(began), 0, err) }()
	if file.Scheme != "tftp" {
		return c.Net.HTTP(ctx, file.String())
	}
	server, err := netip.ParseAddr(file.Hostname())
	if err != nil {
		return nil, err
	}
	return c.Net.TFTP(ctx, server, file.Path)
}

// runGRUB follows the source commands of a script, and then boots the first kernel that loads, or else the disk.
// It ignores all other commands, including conditions.
func (c *Client) runGRUB(ctx context.Context, file *url.URL, res *Result) error {
	variables := strings.NewReplacer("${net_default_mac}", c.MAC.String(), "${uuid}", uuidText(c.UUID), "${grub_cpu}", "x86_64")
	for range maxChains {
		script, err := c.download(ctx, StepScript, file)
		if err != nil {
			return err
		}
		res.Script = variables.Replace(string(script))
		sources := grubCommands(res.Script, "source")
		if len(sources) > 0 {
			file = sources[0].file
			continue
		}
		res.Outcome = Disk
		initrds := grubCommands(res.Script, "initrd")
		for i, kernel := range grubCommands(res.Script, "linux") {
			res.Kernel, err = c.download(ctx, StepKernel, kernel.file)
			if err == nil && i < len(initrds) {
				res.Initrd, err = c.download(ctx, StepInitrd, initrds[i].file)
			}
			if err == nil {
				res.Outcome, res.Cmdline = Kernel, kernel.args
				break
			}
		}
		return nil
	}
	return errors.New("scripts source each other in a loop")
}

type grubCommand struct {
	file *url.URL
	args string
}

// grubCommands finds the commands of the form NAME (tftp,HOST)/PATH ARGS.
func grubCommands(script, name string) (found []grubCommand) {
	unquoted := strings.NewReplacer(`"`, "", "'", "", "; then", "").Replace(script)
	for line := range strings.Lines(unquoted) {
		_, rest, ok := strings.Cut(strings.TrimSpace(line), name+" (tftp,")
		if !ok {
			continue
		}
		host, rest, _ := strings.Cut(rest, ")")
		file, args, _ := strings.Cut(rest, " ")
		found = append(found, grubCommand{&url.URL{Scheme: "tftp", Host: host, Path: file}, args})
	}
	return found
}
