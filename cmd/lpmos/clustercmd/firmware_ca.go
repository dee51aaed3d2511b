package clustercmd

import (
	"encoding/pem"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/ui/api/client"
)

func FirmwareCACommand(node *cli.Node) *cobra.Command {
	var format string
	cmd := &cobra.Command{Use: "firmware-ca", Short: "Print the CA certificate that firmware must trust for HTTPS boot", Args: cobra.NoArgs,
		Long: "Prints the CA certificate that a machine's firmware must trust to boot over HTTPS from a\n" +
			"node with https_boot: cluster. The certificate is not secret.",
		Example: "  # For a BMC\n" +
			"  lpmos firmware-ca > lpmos.pem\n" +
			"  # For the UEFI setup utility, which usually reads certificates from a FAT-formatted disk\n" +
			"  lpmos firmware-ca --format der > lpmos.cer",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			encode, ok := FirmwareFormats[format]
			if !ok {
				return &cli.UsageError{Err: fmt.Errorf("--format %s: must be pem, der or efi", format)}
			}
			ca, err := c.FirmwareCA(cmd.Context())
			if err != nil {
				return err
			}
			if node.JSON {
				return node.Print(cmd.OutOrStdout(), ca, nil)
			}
			block, _ := pem.Decode([]byte(ca.Certificate))
			if block == nil {
				return errors.New("the node returned no certificate")
			}
			_, err = cmd.OutOrStdout().Write(encode(block.Bytes))
			return err
		})}
	cmd.Flags().StringVar(&format, "format", "pem", "output format: pem, der, or efi (an EFI signature list for the EDK2 variable TlsCaCertificate)")
	return cmd
}

var FirmwareFormats = map[string]func(der []byte) []byte{
	"pem": func(der []byte) []byte { return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}) },
	"der": func(der []byte) []byte { return der },
	"efi": pxe.SignatureList,
}
