package main

import (
	"context"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/clustercmd"
	"github.com/lpmos/lpmos/cmd/lpmos/machinecmd"
	"github.com/lpmos/lpmos/cmd/lpmos/networkcmd"
	"github.com/lpmos/lpmos/cmd/lpmos/powercmd"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// candidates lists the values that an argument or a flag can have. It may leave out those that lack the prefix.
type candidates func(ctx context.Context, prefix string) []string

// completeValues lets the shell complete the values of arguments and flags.
func completeValues(root *cobra.Command, node *cli.Node) {
	machines := machineNames(node)
	tasks := namesAt(node, func(c *client.Client, ctx context.Context) ([]types.Task, error) {
		newest, err := c.TaskPage(ctx, client.TaskFilter{}, "", 1000)
		return newest.Tasks, err
	}, func(t types.Task) string { return t.ID })
	tasksAndMachines := tasks.and(machines)
	nodes := namesAt(node, func(c *client.Client, ctx context.Context) ([]types.Member, error) {
		view, err := c.Cluster(ctx)
		return view.Members, err
	}, func(m types.Member) string { return m.Name })
	batches := namesAt(node, (*client.Client).Batches, func(b types.Batch) string { return b.ID })
	batchesAndMachines := batches.and(machines)
	images := namesAt(node, (*client.Client).Images, func(i types.Image) string { return i.Name })
	systems := namesAt(node, (*client.Client).Catalog, func(e types.CatalogEntry) string { return e.System })
	installable := images.and(systems)
	presets := namesAt(node, (*client.Client).Presets, func(p types.Preset) string { return p.Name })
	profiles := namesAt(node, (*client.Client).Profiles, func(p types.Profile) string { return p.Name })
	installers := namesAt(node, func(c *client.Client, ctx context.Context) ([]types.Profile, error) {
		all, err := c.Profiles(ctx)
		return slices.DeleteFunc(all, func(p types.Profile) bool { return !p.Erases }), err
	}, func(p types.Profile) string { return p.Name })
	users := namesAt(node, (*client.Client).Users, func(u types.User) string { return u.Name })
	pools := namesAt(node, (*client.Client).Pools, func(p types.MachinePool) string { return p.Name })
	networks := namesAt(node, func(c *client.Client, ctx context.Context) ([]types.Subnet, error) {
		all, err := c.Subnets(ctx)
		return all.Networks, err
	}, func(n types.Subnet) string { return n.Network })
	roles := oneOf("viewer", "holder", "operator", "admin")

	// The keys are flags, or arguments as the usage line has them. One that begins with a command or its
	// group applies only there.
	values := map[string]candidates{
		"MACHINE": machines, "USER@MACHINE": machines, "MACHINE|BATCH|TASK": batchesAndMachines, "WARNING": oneOf(machinecmd.WarningKinds...), "--machine": machines,
		"TASK": tasksAndMachines, "NODE": nodes, "PROFILE": profiles, "--profile": installers, "BATCH": batchesAndMachines, "--batch": batches,
		"image NAME": images, "--image": images,
		"image SYSTEM": systems, "install --image": installable, "reinstall --image": installable, "image --arch": oneOf("amd64", "arm64"),
		"preset NAME": presets, "--preset": presets,
		"pool NAME": pools, "--pool": pools, "pool --add": machines, "pool --remove": machines, "pool --method": oneOf("clear", "purge"),
		"network NETWORK": networks, "network SETTING": oneOf(networkcmd.Keys...),
		"user NAME": users, "login-link --user": users, "ROLE": roles, "--role": roles,

		"SESSION":              namesAt(node, (*client.Client).Sessions, func(s types.Session) string { return s.ID }),
		"token TOKEN":          namesAt(node, (*client.Client).APITokens, func(t types.APIToken) string { return t.Name }),
		"webhook NAME":         namesAt(node, (*client.Client).Webhooks, func(w types.Webhook) string { return w.Name }),
		"expectation NAME":     namesAt(node, (*client.Client).Expectations, func(e types.Expectation) string { return e.Name }),
		"--interface":          interfaceNames,
		"webhook --events":     oneOf(clustercmd.EventGroupNames()...),
		"--old-data":           oneOf("keep", "erase"),
		"--second-approver":    oneOf("cap", "always", "never"),
		"lease --format":       oneOf(slices.Collect(maps.Keys(clustercmd.LeaseFormats))...),
		"firmware-ca --format": oneOf(slices.Collect(maps.Keys(clustercmd.FirmwareFormats))...),
		"machine --format":     oneOf("csv", "yaml", "json", "dnsmasq", "isc", "kea", "hosts", "zone", "ptr", "ansible-yaml", "ansible", "hardware"),
		"task --status": oneOf("pending", "ready", "booting", "pending_approval", "needs_review", "approved", "installing",
			"completed", "failed", "rejected", "cancelled", "interrupted"),
	}
	values[strings.Join(powercmd.PowerVerbs, "|")] = oneOf(powercmd.PowerVerbs...)
	maps.Copy(values, hostValues())
	for _, group := range root.Commands() {
		if group.Name() == "lab" { // its machines and images are not a node's
			continue
		}
		completeCommand(group, func(key string) candidates {
			if own := values[group.Name()+" "+key]; own != nil {
				return own
			}
			return values[key]
		})
	}
}

func completeCommand(cmd *cobra.Command, find func(key string) candidates) {
	for _, sub := range cmd.Commands() {
		completeCommand(sub, find)
	}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if cmd.Hidden { // a copy shares its flags with the original, which knows their values
			return
		}
		list := find("--" + f.Name)
		if list != nil {
			_ = cmd.RegisterFlagCompletionFunc(f.Name, list.complete) // fails only if the flag has its own
		}
	})
	if cmd.ValidArgsFunction != nil || cmd.HasSubCommands() || cmd.Name() == "add" { // add takes a new name
		return
	}
	cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		var found []string
		directive := cobra.ShellCompDirectiveDefault
		for _, name := range placeholders(cmd, len(args)) {
			if list := find(name); list != nil {
				var more []string
				more, directive = list.complete(cmd, args, prefix)
				found = append(found, more...)
			}
		}
		return found, directive
	}
}

// placeholders returns what a command's usage line calls its nth argument, counted from 0. After an argument
// that repeats, it can be either that or the next.
func placeholders(cmd *cobra.Command, n int) []string {
	words := strings.Fields(strings.NewReplacer("|--select FILTER", "", "[", "", "]", "").Replace(cmd.Use))[1:]
	if cmd.Flags().Changed("select") && len(words) > 0 {
		words = words[1:] // the filter takes the place of the first
	}
	for i, word := range words {
		name, repeats := strings.CutSuffix(word, "…")
		switch {
		case repeats && n > i && i+1 < len(words):
			return []string{name, words[i+1]}
		case repeats || i == n:
			return []string{name}
		}
	}
	return nil
}

func (list candidates) complete(cmd *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
	ctx, cancel := context.WithTimeout(cmd.Context(), 3*time.Second)
	defer cancel()
	var found []string
	for _, value := range list(ctx, prefix) {
		_, _, notSubnet := net.ParseCIDR(value)
		isSafe := cli.ShellWord.MatchString(value) || notSubnet == nil
		if strings.HasPrefix(value, prefix) && isSafe {
			found = append(found, value)
		}
	}
	slices.Sort(found)
	return slices.Compact(found), cobra.ShellCompDirectiveNoFileComp
}

func (list candidates) and(more candidates) candidates {
	return func(ctx context.Context, prefix string) []string {
		return slices.Concat(list(ctx, prefix), more(ctx, prefix))
	}
}

func oneOf(values ...string) candidates {
	return func(context.Context, string) []string { return values }
}

// machineNames offers the ID of a machine whose name is not safe in a shell. The node filters, because a large fleet
// takes seconds to list.
func machineNames(node *cli.Node) candidates {
	return func(ctx context.Context, prefix string) []string {
		filter := ""
		mayBeID := strings.HasPrefix(prefix, "m-") || strings.HasPrefix("m-", prefix)
		if cli.ShellWord.MatchString(prefix) && !mayBeID {
			filter = "name=" + prefix + "*"
		}
		matching := func(c *client.Client, ctx context.Context) ([]types.Machine, error) {
			return c.SelectMachines(ctx, filter)
		}
		return namesAt(node, matching, func(m types.Machine) string {
			if cli.ShellWord.MatchString(m.Name) {
				return m.Name
			}
			return m.ID
		})(ctx, prefix)
	}
}

// namesAt asks the node. If that fails there are no candidates: an error would garble the line being typed.
func namesAt[T any](node *cli.Node, fetch func(*client.Client, context.Context) ([]T, error), name func(T) string) candidates {
	return func(ctx context.Context, _ string) (names []string) {
		c, err := node.Client()
		if err != nil {
			return nil
		}
		all, _ := fetch(c, ctx)
		for _, one := range all {
			names = append(names, name(one))
		}
		return names
	}
}

func interfaceNames(context.Context, string) (names []string) {
	all, _ := net.Interfaces() // then there are no candidates
	for _, i := range all {
		names = append(names, i.Name)
	}
	return names
}
