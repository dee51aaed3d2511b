package installcmd

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
)

// fleetFlags are about many machines, or about what an ordinary node stores.
var fleetFlags = []string{"select", "preset", "at-a-time", "ready", "drain", "patience", "within", "next-boot"}

// addStandalone gives the install command its flag --standalone.
func addStandalone(node *cli.Node, cmd *cobra.Command) {
	cmd.Flags().BoolVar(&node.Standalone, "standalone", false,
		"with --ssh, install without a separate node (Linux only); implies --relay and allows a file or URL as --image")
	install := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !node.Standalone {
			return suggestStandalone(node, cmd, install(cmd, args))
		}
		err := node.CheckStandalone()
		if err != nil {
			return err
		}
		err = checkStandaloneFlags(cmd, args)
		if err != nil {
			return &cli.UsageError{Err: err}
		}
		return install(cmd, args)
	}
}

func checkStandaloneFlags(cmd *cobra.Command, args []string) error {
	flags := cmd.Flags()
	for _, name := range fleetFlags {
		if flags.Changed(name) {
			return fmt.Errorf("--%s cannot be combined with --standalone, which installs a single server using only settings from flags", name)
		}
	}
	relay, _ := flags.GetBool("relay")
	switch {
	case flags.Changed("profile"):
		return errors.New("--profile cannot be combined with --standalone, because an installer boots from a node over the network; use --image")
	case !flags.Changed("ssh"):
		return errors.New("--standalone requires --ssh [USER@]HOST to specify the target server")
	case len(args) > 1:
		return errors.New("--standalone installs one server at a time; specify at most one name")
	case flags.Changed("relay") && !relay:
		return errors.New("--standalone requires the relay because its node does not listen on a port; remove --relay=false")
	case cmd.Flag("image").Value.String() == "":
		return errors.New("--standalone requires --image: a name such as debian-13, a URL or a file")
	}
	return nil
}

// beginStandalone checks the image and login flags of --standalone before the first SSH login, and restores the image for a resume.
func beginStandalone(node *cli.Node, cmd *cobra.Command, c *client.Client, settings *settingsFlags) error {
	if !node.Standalone {
		return nil
	}
	source, err := findImageSource(node, cmd, c, settings.given.Image)
	if err != nil {
		return err
	}
	given := cmd.Flags().Changed
	mayLogIn := given("ssh-keys") || given("user-data") || given("allow-lockout")
	// Distribution images have no default login, and the review would point that out only after the download.
	if !mayLogIn && len(source.entries) > 0 && source.entries[0].OSType != "talos" {
		return &cli.UsageError{Err: errors.New("the new OS would have no login credentials; specify --ssh-keys, such as ~/.ssh/id_ed25519.pub")}
	}
	return source.restoreForResume(cmd.Context())
}

// suggestStandalone adds the flag to the error of an install over SSH by somebody who has no node.
func suggestStandalone(node *cli.Node, cmd *cobra.Command, err error) error {
	if err == nil || cli.ClientOnly || !cmd.Flags().Changed("ssh") || node.URL != "" {
		return err
	}
	c, noClient := node.Client()
	if noClient != nil || c.Address() != cli.DefaultNode {
		return err
	}
	// The default port is popular, so whatever answers there may be another program.
	_, unusable := c.Images(cmd.Context())
	if unusable == nil || cmd.Context().Err() != nil || errors.As(err, new(*cli.UsageError)) {
		return err
	}
	hint := "to install this server without a node, add --standalone"
	if cli.HintOf(err) != "" {
		hint += ". Otherwise: " + cli.HintOf(err)
	}
	return &cli.Hinted{Err: err, Hint: hint}
}
