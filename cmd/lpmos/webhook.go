package main

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/ui/api/client"
)

func webhookCommand(node *nodeFlags) *cobra.Command {
	cmd := &cobra.Command{Use: "webhook", Short: "Send every change to other programs"}
	add := &cobra.Command{Use: "add NAME URL", Short: "Add a webhook, or give it a new URL and secret", Args: cobra.ExactArgs(2),
		Example: `  # Send every change to an inventory system
  lpmos webhook add cmdb https://cmdb.example.net/lpmos`,
		RunE: node.with(func(cmd *cobra.Command, c *client.Client, args []string) error {
			hook, err := c.PutWebhook(cmd.Context(), args[0], args[1])
			if err != nil {
				return err
			}
			return node.print(cmd.OutOrStdout(), hook, func(w io.Writer) {
				fmt.Fprintf(w, "Changes are now sent to %s; lpmos webhook list shows whether they arrive.\n", hook.Host)
				fmt.Fprintf(w, "This secret verifies their signatures, and is not shown again:\n%s\n", hook.Secret)
			})
		})}
	list := &cobra.Command{Use: "list", Short: "List webhooks and what they have yet to receive", Args: cobra.NoArgs,
		Example: `  lpmos webhook list`,
		RunE: node.with(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			hooks, err := c.Webhooks(cmd.Context())
			if err != nil {
				return err
			}
			return node.print(cmd.OutOrStdout(), hooks, func(w io.Writer) {
				header(w, "NAME", "HOST", "WAITING", "MISSED", "PROBLEM")
				for _, h := range hooks {
					row(w, h.Name, h.Host, h.Waiting, h.Missed, h.Problem)
				}
			})
		})}
	remove := &cobra.Command{Use: "delete NAME", Short: "Delete a webhook", Args: cobra.ExactArgs(1),
		Example: `  lpmos webhook delete cmdb`,
		RunE: node.with(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if err := c.DeleteWebhook(cmd.Context(), args[0]); err != nil {
				return err
			}
			return node.done(cmd.OutOrStdout(), "deleted", args[0])
		})}
	cmd.AddCommand(add, list, remove)
	return cmd
}
