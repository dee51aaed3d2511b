package manual

import (
	"fmt"
	"html"
	"regexp"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	tables "github.com/yuin/goldmark/extension/ast"
	"github.com/yuin/goldmark/renderer"
	"github.com/yuin/goldmark/util"
)

// html renders the document. Raw HTML in it is left out, which is goldmark's default.
func (d *document) html() (string, error) {
	ours := renderer.WithNodeRenderers(util.Prioritized(blocks{}, 1))
	markdown := goldmark.New(goldmark.WithExtensions(extension.Table), goldmark.WithRendererOptions(ours))
	var out strings.Builder
	err := markdown.Renderer().Render(&out, d.markdown, d.root)
	return out.String(), err
}

// blocks renders what goldmark's own markup does not suit: tables and code have to scroll by keyboard,
// and the dashboard's content security policy forbids the style attributes that align cells.
type blocks struct{}

func (blocks) RegisterFuncs(r renderer.NodeRendererFuncRegisterer) {
	r.Register(tables.KindTable, around(tableTags))
	r.Register(tables.KindTableHeader, around(headerTags))
	r.Register(tables.KindTableCell, around(cellTags))
	r.Register(ast.KindFencedCodeBlock, around(codeTags))
	r.Register(ast.KindCodeBlock, around(codeTags))
}

// around makes a renderer from a function that says what stands before and after a node's children.
func around(tags func(node ast.Node, markdown []byte) (before, after string)) renderer.NodeRendererFunc {
	return func(w util.BufWriter, markdown []byte, node ast.Node, entering bool) (ast.WalkStatus, error) {
		before, after := tags(node, markdown)
		text := after
		if entering {
			text = before
		}
		_, err := w.WriteString(text)
		return ast.WalkContinue, err
	}
}

func tableTags(ast.Node, []byte) (before, after string) {
	return `<div class="manual-table" role="group" aria-label="Table" tabindex="0"><table>` + "\n", "</table></div>\n"
}

// headerTags hides a header without words, which Markdown demands even of a table that needs none.
func headerTags(header ast.Node, _ []byte) (before, after string) {
	before, after = "<thead hidden><tr>", "</tr></thead>\n"
	for cell := header.FirstChild(); cell != nil; cell = cell.NextSibling() {
		if cell.HasChildren() {
			before = "<thead><tr>"
		}
	}
	if header.NextSibling() != nil {
		after += "<tbody>\n" // goldmark's last row closes it
	}
	return before, after
}

func cellTags(node ast.Node, _ []byte) (before, after string) {
	tag := "td"
	if node.Parent().Kind() == tables.KindTableHeader && node.HasChildren() {
		tag = "th"
	}
	cell, isCell := node.(*tables.TableCell)
	if isCell && cell.Alignment != tables.AlignNone {
		return fmt.Sprintf(`<%s class="manual-%s">`, tag, cell.Alignment), "</" + tag + ">"
	}
	return "<" + tag + ">", "</" + tag + ">"
}

func codeTags(node ast.Node, markdown []byte) (before, after string) {
	code := string(node.Lines().Value(markdown))
	fenced, isFenced := node.(*ast.FencedCodeBlock)
	if isFenced && string(fenced.Language(markdown)) == "console" {
		return `<pre class="manual-session" tabindex="0"><code>` + session(code), "</code></pre>\n"
	}
	return `<pre tabindex="0"><code>` + html.EscapeString(code), "</code></pre>\n"
}

// prompt begins a command in a session: "$ ", or a host's name as in "n1# ".
var prompt = regexp.MustCompile(`^(\$|[a-z][\w-]*[$#]) `)

// session sets the commands of a terminal session apart from their prompts and their output.
func session(code string) string {
	var out strings.Builder
	continued := false
	for line := range strings.Lines(code) {
		start := prompt.FindString(line)
		if start == "" && !continued {
			out.WriteString(html.EscapeString(line))
			continue
		}
		command := strings.TrimSuffix(line[len(start):], "\n")
		out.WriteString(`<span class="manual-prompt">` + html.EscapeString(start) + "</span><kbd>" + html.EscapeString(command) + "</kbd>\n")
		continued = strings.HasSuffix(command, `\`)
	}
	return out.String()
}
