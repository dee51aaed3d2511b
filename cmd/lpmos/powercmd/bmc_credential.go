package powercmd

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/peoplecmd"
)

// credentialFlags give the user and password of a BMC, or the defaults of a BMC network.
type credentialFlags struct {
	user, file  string
	ask, remove bool
}

func (f *credentialFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.user, "user", "", "BMC user `name`")
	cmd.Flags().StringVar(&f.file, "password-file", "", "read the password from the first line of this `file`, which may be /dev/stdin")
	cmd.Flags().BoolVar(&f.ask, "ask-password", false, "prompt for the password")
	cmd.Flags().BoolVar(&f.remove, "no-password", false, "remove the stored password")
}

func (f *credentialFlags) given(cmd *cobra.Command) bool {
	return cmd.Flags().Changed("user") || cmd.Flags().Changed("password-file") || f.ask || f.remove
}

// read returns nil for what is to stay as it is.
func (f *credentialFlags) read(cmd *cobra.Command) (user, secret *string, err error) {
	if cmd.Flags().Changed("user") {
		user = &f.user
	}
	switch fromFile := cmd.Flags().Changed("password-file"); {
	case fromFile && f.ask, f.remove && (fromFile || f.ask):
		return nil, nil, &cli.UsageError{Err: errors.New("specify only one of --password-file, --ask-password and --no-password")}
	case f.remove:
		return user, new(""), nil
	case fromFile || f.ask:
		typed, err := peoplecmd.NewPassword(cmd, f.file, "BMC password")
		return user, &typed, err
	}
	return user, nil, nil
}
