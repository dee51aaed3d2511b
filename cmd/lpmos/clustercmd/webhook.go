package clustercmd

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

const eventsUsage = "comma-separated `EVENTS` to send, or all; see lpmos webhook events"

func WebhookCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "webhook", Short: "Notify other services of events, such as failed installs"}
	list := cli.ListCommand(node, "List webhooks and their pending deliveries", (*client.Client).Webhooks, showWebhooks)
	list.Example = `  lpmos webhook list`
	remove := &cobra.Command{Use: "delete NAME", Short: "Delete a webhook", Args: cli.Exactly(1, "a webhook name"),
		Example: `  lpmos webhook delete cmdb`,
		RunE:    node.Act("deleted", (*client.Client).DeleteWebhook)}
	cmd.AddCommand(webhookAdd(node), webhookSet(node), webhookTest(node), webhookEvents(node), list, remove)
	return cmd
}

func showWebhooks(w io.Writer, hooks []types.Webhook) {
	// Scripts that know no choice of events get the columns that they know.
	columns := 5
	if slices.ContainsFunc(hooks, func(h types.Webhook) bool { return len(h.Events) > 0 }) {
		columns++
	}
	cli.Header(w, []any{"NAME", "HOST", "WAITING", "MISSED", "PROBLEM", "EVENTS"}[:columns]...)
	for _, h := range hooks {
		cli.Row(w, []any{h.Name, h.Host, h.Waiting, h.Missed, h.Problem, chosenEvents(h)}[:columns]...)
	}
}

func chosenEvents(h types.Webhook) string {
	return cmp.Or(strings.Join(h.Events, ","), fleet.AllEvents)
}

// givenEvents returns the words of --events, or nil if the flag is absent.
func givenEvents(cmd *cobra.Command, given []string) ([]string, error) {
	var words []string
	for _, word := range given {
		words = append(words, strings.Fields(word)...)
	}
	if cmd.Flags().Changed("events") && len(words) == 0 {
		return nil, &cli.UsageError{Err: fmt.Errorf("--events is empty; specify %s, or event names from lpmos webhook events", fleet.AllEvents)}
	}
	return words, nil
}

func webhookAdd(node *cli.Node) *cobra.Command {
	var given []string
	var replace bool
	cmd := &cobra.Command{Use: "add NAME URL", Short: "Add a webhook", Args: cli.Exactly(2, "a name and a URL"),
		Long: "Adds a webhook and prints its signing secret. LPMOS sends the webhook a signed POST request for each event. " +
			"Without --events, a new webhook receives all events, and a replaced webhook keeps its current selection.",
		Example: `  # Send every change to an inventory system
  lpmos webhook add cmdb https://cmdb.example.net/lpmos
  # Send only failures and finished installs
  lpmos webhook add chat https://bot.example.net/lpmos --events failures,finished`,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			events, err := givenEvents(cmd, given)
			if err != nil {
				return err
			}
			put := c.PutWebhook
			if replace {
				put = c.ReplaceWebhook
			}
			hook, err := put(cmd.Context(), args[0], args[1], events...)
			if err != nil {
				return err
			}
			if hook.Problem != "" {
				_, _ = fmt.Fprintf(cli.Notes(cmd), "warning: nothing will be sent to %s: %s\n", hook.Host, hook.Problem)
			}
			return node.Print(cmd.OutOrStdout(), hook, func(w io.Writer) {
				_, _ = fmt.Fprintf(cli.Folded(w), "%s\nUse this secret to verify request signatures. It will not be shown again:\n%s\n", whatIsSent(hook), hook.Secret)
			})
		})}
	cmd.Flags().StringSliceVar(&given, "events", nil, eventsUsage)
	cmd.Flags().BoolVar(&replace, "replace", false, "replace the URL and secret of an existing webhook with the same name")
	return cmd
}

func whatIsSent(hook types.Webhook) string {
	changes := "Events"
	if len(hook.Events) > 0 {
		changes = "The selected events (" + chosenEvents(hook) + ")"
	}
	if hook.Problem != "" {
		return fmt.Sprintf("%s are queued until you allow %s in fetch_from or change the webhook URL.", changes, hook.Host)
	}
	return fmt.Sprintf("%s are now sent to %s; run lpmos webhook list to check the delivery status.", changes, hook.Host)
}

func webhookSet(node *cli.Node) *cobra.Command {
	var given []string
	cmd := &cobra.Command{Use: "set NAME --events EVENTS", Short: "Change which events a webhook receives, keeping its URL and secret", Args: cli.Exactly(1, "a webhook name"),
		Example: `  # Send failures, and one request when a batch finishes
  lpmos webhook set chat --events failures,batches
  # Send all events again
  lpmos webhook set chat --events all`,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			events, err := givenEvents(cmd, given)
			if err != nil {
				return err
			}
			if events == nil {
				return &cli.UsageError{Err: fmt.Errorf("no changes specified for webhook %s; use --events, or run lpmos webhook add --replace to change the URL", args[0])}
			}
			hook, err := c.ChooseWebhookEvents(cmd.Context(), args[0], events)
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), hook, func(w io.Writer) { cli.Row(w, "changed", hook.Name, "events: "+chosenEvents(hook)) })
		})}
	cmd.Flags().StringSliceVar(&given, "events", nil, eventsUsage)
	return cmd
}

func webhookTest(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "test NAME", Short: "Send a test request to a webhook and show the result", Args: cli.Exactly(1, "a webhook name"),
		Long: "Sends a single webhook.test request from the node, regardless of the selected events. The request is signed as usual " +
			"and is not retried. The command fails unless the receiver responds with a 2xx status.",
		Example: `  lpmos webhook test chat`,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			test, err := c.TestWebhook(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			if !test.Delivered {
				return fmt.Errorf("the test of webhook %s from node %s to %s failed: %s", args[0], test.Node, test.Host, test.Problem)
			}
			return node.Print(cmd.OutOrStdout(), test, func(w io.Writer) {
				cli.Row(w, "delivered", args[0], fmt.Sprintf("%s responded to node %s with %d %s", test.Host, test.Node, test.Status, http.StatusText(test.Status)))
			})
		})}
}

func webhookEvents(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "events", Short: "List the events that webhooks can subscribe to", Args: cobra.NoArgs,
		Long: "Lists the event groups and event types that --events accepts. To select one kind of audit record, use " +
			"audit:KIND (see lpmos audit kinds). SUBJECT.* matches all types or kinds with that prefix, for example 'task.*'.",
		Example: `  lpmos webhook events`,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			events, err := c.WebhookEvents(cmd.Context())
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), events, func(w io.Writer) {
				cli.Header(w, "GROUP", "SENT WHEN")
				for _, group := range events.Groups {
					cli.Row(w, group.Name, group.Text)
				}
				_, _ = fmt.Fprintf(w, "\nEvent types:\n  %s\n", strings.Join(events.Types, "\n  "))
				_, _ = fmt.Fprintln(cli.Folded(w), "\nTo select one kind of audit record, use audit:KIND; see lpmos audit kinds.")
			})
		})}
}

// EventGroupNames completes --events.
func EventGroupNames() []string {
	names := []string{fleet.AllEvents}
	for _, group := range fleet.EventGroups() {
		names = append(names, group.Name)
	}
	return names
}
