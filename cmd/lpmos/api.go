package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// maxAPIAnswer bounds an answer that has to be read as a whole, in bytes.
const maxAPIAnswer = 256 << 20

// apiOptions are the flags of "lpmos api".
type apiOptions struct {
	text, typed, headers []string
	input                string
	include, paginate    bool
}

func apiCommand(node *cli.Node) *cobra.Command {
	var o apiOptions
	cmd := &cobra.Command{Use: "api [METHOD] PATH", Short: "Send a request to the node's REST API",
		Long: "Sends an authenticated request and prints the response. PATH is relative to /api/v1; the prefix is optional. " +
			"The default method is always GET. Other methods make changes without a confirmation prompt.\n\n" +
			"Fields are sent as query parameters for GET and DELETE, and as a JSON body otherwise. With --input, they are " +
			"always query parameters. KEY[NAME]=VALUE creates an object, and KEY[]=VALUE appends to an array.\n\n" +
			"The exit code depends on the HTTP status: 0 for success, 2 for 400, 3 for 404, 4 for 401 and 403, 5 for 409 and 412, " +
			"and 1 for any other status.",
		Example: `  # List the paths of the API
  lpmos api /openapi.json --jq '.paths | keys[]'
  # Read all pages of a list
  lpmos api machines -f select=rack=r7 --paginate --jq '.machines[].name'
  # Change a machine's record
  lpmos api PUT machines/web-01 -f note='new fan' -f 'labels[rack]=r7'
  # Send a file
  lpmos api POST tasks --input task.json`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 || len(args) > 2 {
				return &cli.UsageError{Err: errors.New("specify an optional method and an API path, such as GET machines")}
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error { return o.run(cmd, node, args) }}
	f := cmd.Flags()
	f.StringArrayVarP(&o.text, "raw-field", "f", nil, "string field as `KEY=VALUE`; may be repeated")
	f.StringArrayVarP(&o.typed, "field", "F", nil, "typed field as `KEY=VALUE`; the value can be JSON, such as 5 or true, or @FILE to read a file")
	f.StringVar(&o.input, "input", "", "read the request body from this `file` (- for standard input)")
	f.StringArrayVarP(&o.headers, "header", "H", nil, "request header as `NAME:VALUE`; may be repeated")
	f.BoolVarP(&o.include, "include", "i", false, "print the response status and headers to standard error")
	f.BoolVar(&o.paginate, "paginate", false, "fetch and print all pages of a list")
	return cmd
}

func (o *apiOptions) run(cmd *cobra.Command, node *cli.Node, args []string) error {
	req, err := o.request(args)
	if err != nil {
		return cli.FlagUsage(cmd, err)
	}
	if o.input == "-" {
		req.Body = io.NopCloser(cmd.InOrStdin()) // hides the size of a file that a shell has partly read
	} else if o.input != "" {
		file, err := os.Open(o.input)
		if err != nil {
			return fmt.Errorf("cannot read the request body: %w", err)
		}
		defer func() { _ = file.Close() }()
		req.Body = file
	}
	c, err := node.Client()
	if err != nil {
		return err
	}
	for {
		cursor, err := o.exchange(cmd, c, req)
		var explained *cli.Hinted
		if errors.As(err, &explained) || err != nil && cmd.Context().Err() != nil {
			return err
		}
		if err != nil {
			return node.Explain(cmd.Context(), c, err)
		}
		if cursor == "" || cursor == req.Query.Get("cursor") {
			return nil
		}
		req.Query.Set("cursor", cursor)
	}
}

// request is complete but for the body that --input names.
func (o *apiOptions) request(args []string) (client.RawRequest, error) {
	req, err := parseAPITarget(args)
	if err != nil {
		return req, err
	}
	switch {
	case req.Method == http.MethodGet && o.input != "":
		return req, errors.New("a GET request cannot have a body; specify a method, as in lpmos api POST PATH --input FILE")
	case req.Method != http.MethodGet && o.paginate:
		return req, errors.New("--paginate requires a GET request")
	}
	fields, err := readAPIFields(o.text, o.typed)
	if err != nil {
		return req, err
	}
	fieldsAreQuery := o.input != "" || req.Method == http.MethodGet || req.Method == http.MethodDelete
	if fieldsAreQuery {
		for _, field := range fields {
			req.Query.Add(field.key, field.text)
		}
	} else if len(fields) > 0 {
		body, err := apiBody(fields)
		if err != nil {
			return req, err
		}
		req.Body = bytes.NewReader(body)
	}
	req.Header = http.Header{}
	for _, line := range o.headers {
		name, value, isHeader := strings.Cut(line, ":")
		if !isHeader || !cli.ShellWord.MatchString(name) || strings.ContainsAny(value, "\r\n") {
			return req, fmt.Errorf("invalid --header %.60q: use NAME:VALUE", line)
		}
		req.Header.Add(name, strings.TrimSpace(value))
	}
	hasBody := req.Body != nil || o.input != ""
	if hasBody && req.Header.Get("Content-Type") == "" {
		req.Header.Set("Content-Type", "application/json")
	}
	return req, nil
}

var apiMethods = []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete}

// parseAPITarget reads [METHOD] PATH. It takes no host, so that the credential cannot be sent to one.
func parseAPITarget(args []string) (req client.RawRequest, err error) {
	req.Method = http.MethodGet
	if len(args) == 2 {
		req.Method = strings.ToUpper(args[0])
	}
	if !slices.Contains(apiMethods, req.Method) {
		return req, fmt.Errorf("the method must be %s, not %.30q", cli.Alternatives(apiMethods), args[0])
	}
	target := args[len(args)-1]
	if target == "" || slices.Contains(apiMethods, target) {
		return req, errors.New("specify an API path, such as machines")
	}
	path, query, _ := strings.Cut(target, "?")
	if strings.Contains(path, "://") || strings.HasPrefix(path, "//") {
		return req, errors.New("specify an API path such as machines, not a URL; use --node to select the node")
	}
	req.Path = "/" + strings.TrimPrefix(path, "/")
	unescaped, err := url.PathUnescape(req.Path)
	if err != nil {
		return req, fmt.Errorf("invalid path: %w", err)
	}
	if slices.Contains(strings.Split(unescaped, "/"), "..") {
		return req, errors.New("the path cannot contain a \"..\" segment")
	}
	isWhole := strings.HasPrefix(req.Path, "/api/") || slices.Contains([]string{"/openapi.json", "/healthz", "/metrics"}, req.Path)
	if !isWhole {
		req.Path = "/api/v1" + req.Path
	}
	req.Query, err = url.ParseQuery(query)
	if err != nil {
		return req, fmt.Errorf("invalid query: %w", err)
	}
	return req, nil
}

// exchange sends the request and prints the answer. With --paginate it returns the cursor of the next page.
func (o *apiOptions) exchange(cmd *cobra.Command, c *client.Client, req client.RawRequest) (cursor string, err error) {
	res, err := c.Raw(cmd.Context(), req)
	if err != nil {
		return "", err
	}
	defer func() { _ = res.Body.Close() }()
	if o.include {
		showHeaders(cmd.ErrOrStderr(), res)
	}
	out, refused := cmd.OutOrStdout(), res.StatusCode >= http.StatusMultipleChoices
	_, isFiltered := out.(*cli.JQWriter)
	if !refused && !o.paginate && !isFiltered && !cli.IsTerminal(out) {
		_, err := io.Copy(out, res.Body) // it may be an image or a backup
		return "", err
	}
	body, err := io.ReadAll(io.LimitReader(res.Body, maxAPIAnswer+1))
	if err != nil {
		return "", fmt.Errorf("cannot read the response from node %s: %w", c.Name(), err)
	}
	if len(body) > maxAPIAnswer {
		return "", fmt.Errorf("the response exceeds the limit of %s; omit --jq and --paginate, and redirect the output to a file", cli.Size(maxAPIAnswer))
	}
	if refused && isFiltered { // the expression was written for another answer
		return "", apiRefusal(res, body)
	}
	if err := printAnswer(out, body); err != nil {
		return "", err
	}
	if refused {
		return "", apiRefusal(res, body)
	}
	var page struct {
		NextCursor string `json:"next_cursor"`
	}
	if o.paginate {
		_ = json.Unmarshal(body, &page) // what is no page has no next one
	}
	return page.NextCursor, nil
}

func showHeaders(w io.Writer, res *http.Response) {
	cli.Row(w, res.Proto+" "+res.Status)
	for _, name := range slices.Sorted(maps.Keys(res.Header)) {
		for _, value := range res.Header[name] {
			cli.Row(w, name+": "+value)
		}
	}
	cli.Row(w)
}

func printAnswer(w io.Writer, body []byte) error {
	if cli.IsTerminal(w) && len(body) > 0 {
		_, err := fmt.Fprintln(w, cli.HarmlessLines(cli.IndentedJSON(strings.TrimRight(string(body), "\n"))))
		return err
	}
	_, err := w.Write(body)
	return err
}

// apiRefusal is the error for a status that is no success.
func apiRefusal(res *http.Response, body []byte) error {
	var problem types.Problem
	_ = json.Unmarshal(body, &problem) // then the status has to do
	detail := "HTTP " + res.Status
	if problem.Detail != "" {
		detail = problem.Detail + " (" + detail + ")"
	}
	err := &client.Error{Problem: *types.NewProblem(res.StatusCode, strings.Map(cli.Harmless, detail))}
	switch {
	case res.StatusCode < http.StatusBadRequest:
		return &cli.Hinted{Err: err, Hint: "redirects are not followed; use --include to see the Location header"}
	case cli.UnknownRequest(err):
		return &cli.Hinted{Err: err, Hint: "for the available paths, methods and fields, run lpmos api /openapi.json"}
	}
	return err
}
