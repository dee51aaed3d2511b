package installcmd

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/types"
)

func showAnswersFlag(cmd *cobra.Command, shows *bool) {
	cmd.Flags().BoolVar(shows, "show-answers", false, "print the answer files and kernel arguments that a profile's installer gets")
}

// showAnswers accepts nil.
func showAnswers(w io.Writer, machine string, answers *types.Answers) {
	if answers == nil {
		return
	}
	cli.Row(w)
	cli.Row(w, "answers for", machine)
	cli.OptionalRows(w, "unknown", answers.Problem)
	cli.VerbatimRows(w, "arguments", answers.Args)
	cli.VerbatimRows(w, "script", answers.Script)
	for _, file := range answers.Files {
		cli.VerbatimRows(w, file.Name, file.Text)
	}
}
