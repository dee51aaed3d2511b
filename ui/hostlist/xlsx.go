package hostlist

import (
	"archive/zip"
	"bytes"
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"iter"
	"path"
	"slices"
	"strconv"
	"strings"
)

const (
	maxUnpacked = 64 << 20
	maxXMLToken = 1 << 20
	maxSheets   = 100
)

// workbook is an .xlsx file (ECMA-376). Formulas are not evaluated; their saved results are read.
type workbook struct {
	*reader
	zip      *zip.Reader
	unpacked uint64
	strings  []string
	formats  []numberFormat // by a cell's style
	is1904   bool           // dates count from 1904
}

// readXLSX reads the first visible sheet that is a table of hosts.
func (r *reader) readXLSX(data []byte) error {
	z, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return errors.New("the workbook is corrupt or incomplete; " + saveAs)
	}
	if !slices.ContainsFunc(z.File, func(f *zip.File) bool { return f.Name == "xl/workbook.xml" }) {
		return errors.New(".ods, .numbers, .xlsb and other ZIP files are not supported; " + saveAs)
	}
	w := &workbook{reader: r, zip: z}
	sheets, err := w.open()
	if err != nil {
		return err
	}
	var unread []iter.Seq[record]
	for _, sheet := range sheets[:min(len(sheets), maxSheets)] {
		records, err := w.records(sheet.part)
		if err != nil {
			return err
		}
		l := r.layoutOf(slices.Values(records))
		if l.score == 0 || l.score == 1 && len(sheets) > 1 { // a cover sheet may well say "Name"
			unread = append(unread, slices.Values(records))
			continue
		}
		return r.readSheet(slices.Values(records), l, sheet, len(sheets))
	}
	at, l := widestHeader(unread)
	if l.header.line == 0 {
		return errNoTable
	}
	if known := r.layoutOf(unread[at]); known.score > 0 {
		l = known
	}
	return r.readSheet(unread[at], l, sheets[at], len(sheets))
}

func (r *reader) readSheet(records iter.Seq[record], l layout, s sheet, sheets int) error {
	if sheets > 1 {
		r.warn("only sheet %.60q was read; to import another, save it as CSV", s.name)
	}
	return r.readTable(records, l, false)
}

type sheet struct{ name, part string }

// open reads what all sheets share and returns the visible ones.
func (w *workbook) open() (sheets []sheet, err error) {
	byID, byType := map[string]string{}, map[string]string{}
	err = w.walk("xl/_rels/workbook.xml.rels", func(e *element) {
		target, absolute := strings.CutPrefix(e.attr("Target"), "/")
		if !absolute {
			target = path.Join("xl", target)
		}
		byID[e.attr("Id")], byType[path.Base(e.attr("Type"))] = target, target
	})
	err = cmp.Or(err, w.walk("xl/workbook.xml", func(e *element) {
		if e.Name.Local == "sheet" && cmp.Or(e.attr("state"), "visible") == "visible" {
			sheets = append(sheets, sheet{e.attr("name"), byID[e.attr("id")]})
		} else if e.Name.Local == "workbookPr" && e.parent == "workbook" {
			w.is1904, _ = strconv.ParseBool(e.attr("date1904"))
		}
	}))
	err = cmp.Or(err, w.walk(byType["sharedStrings"], func(e *element) {
		if e.Name.Local == "si" {
			w.strings = append(w.strings, e.value())
		}
	}))
	formats := map[string]numberFormat{}
	for id, code := range builtInFormats() {
		formats[id] = parseNumberFormat(code)
	}
	err = cmp.Or(err, w.walk(byType["styles"], func(e *element) {
		if code := e.attr("formatCode"); e.parent == "numFmts" && w.spend(len(code)*cellOverhead) {
			formats[e.attr("numFmtId")] = parseNumberFormat(fmt.Sprintf("%.255s", code)) // Excel's limit
		} else if e.parent == "cellXfs" {
			w.formats = append(w.formats, formats[e.attr("numFmtId")])
		}
	}))
	return sheets, err
}

func (w *workbook) records(part string) (all []record, err error) {
	var rec record
	line, next := 0, 0
	err = w.walk(part, func(e *element) {
		switch e.Name.Local {
		case "c":
			column, _ := position(e.attr("r"))
			next = cmp.Or(column, next+1)
			if typed := w.typed(e); trim(typed.text) != "" && next > maxColumns {
				w.warn("columns after the first %d were skipped", maxColumns)
			} else if trim(typed.text) != "" {
				w.put(&rec, next, typed)
			}
		case "row":
			_, row := position(e.attr("r"))
			if line = max(row, line+1); rec.cells != nil {
				rec.line, rec.comment = line, rec.cells[0] != "#" && isComment(rec.cells[0]) && !numberSign.MatchString(rec.cells[0])
				all = append(all, rec)
				if hidden, _ := strconv.ParseBool(e.attr("hidden")); hidden {
					w.warn("hidden rows are included; delete any rows that you do not want to import")
				}
			}
			rec, next = record{}, 0
		case "mergeCell":
			w.fillMerged(all, e.attr("ref"))
		}
	})
	return all, err
}

func (w *workbook) put(rec *record, column int, typed original) {
	gap := max(0, column-len(rec.cells))
	w.expanded += 16 * gap
	rec.cells = append(rec.cells, make([]string, gap)...)
	rec.cells[column-1] = trim(typed.text)
	delete(rec.originals, column-1)
	if typed.isValue || typed.text != rec.cells[column-1] {
		rec.keepOriginal(column-1, typed)
	}
}

// fillMerged repeats a cell that spans rows, such as one rack for twenty machines, and notes how far
// a heading reaches.
func (w *workbook) fillMerged(all []record, ref string) {
	from, to, _ := strings.Cut(ref, ":")
	column, top := position(from)
	last, bottom := position(to)
	first, found := slices.BinarySearchFunc(all, top, func(rec record, line int) int { return cmp.Compare(rec.line, line) })
	if !found || column == 0 || column > len(all[first].cells) {
		return
	}
	if last > column && first < maxTitle {
		if all[first].mergedUpTo == nil {
			all[first].mergedUpTo = map[int]int{}
		}
		all[first].mergedUpTo[column-1] = min(last, maxColumns-1)
	}
	typed := cmp.Or(all[first].originals[column-1], original{text: all[first].cells[column-1]})
	for i := first + 1; i < len(all) && all[i].line <= bottom && w.spend(0); i++ {
		w.put(&all[i], column, typed)
	}
}

// position reads "B7" as 2 and 7. A missing part is 0.
func position(ref string) (column, row int) {
	for ; ref != "" && ref[0] >= 'A' && ref[0] <= 'Z'; ref = ref[1:] {
		column = min(column*26+int(ref[0]-'A')+1, maxColumns+1)
	}
	row, _ = strconv.Atoi(ref)
	return column, min(row, 1<<30)
}

// typed returns a cell's text as the sheet shows it, with any spaces around it.
func (w *workbook) typed(e *element) original {
	format, saved := item(w.formats, cmp.Or(e.attr("s"), "0")), e.value()
	var shown original
	switch e.attr("t") {
	case "s":
		saved = item(w.strings, trim(saved))
		shown.text = format.showText(saved)
	case "str", "inlineStr":
		shown.text = format.showText(saved)
	default:
		shown = w.value(e, format)
	}
	if shown.text != saved {
		w.expanded += len(shown.text)
	}
	return shown
}

func (w *workbook) value(e *element, format numberFormat) original {
	text, kind := trim(e.value()), cmp.Or(e.attr("t"), "n")
	isKnown := true
	switch n, err := strconv.ParseFloat(text, 64); {
	case text == "" && e.formula && kind == "n":
		w.warn("formulas without a saved result were read as empty; %s", saveAs)
	case kind == "b":
		text = strconv.FormatBool(text == "1")
	case kind == "n" && err == nil:
		text, isKnown = format.show(n, w.is1904)
	}
	return original{text: text, isValue: true, hasUnknownFormat: !isKnown}
}

func item[T any](list []T, index string) (found T) {
	if i, err := strconv.Atoi(index); err == nil && i >= 0 && i < len(list) {
		return list[i]
	}
	return found
}

// element is an XML element with the text of the values inside it.
type element struct {
	xml.StartElement
	parent  string
	text    []byte
	formula bool
}

func (e *element) attr(name string) string {
	for _, a := range e.Attr {
		if a.Name.Local == name {
			return a.Value
		}
	}
	return ""
}

var unescapeXLSX = strings.NewReplacer("_x000D_", "", "_x000A_", "\n", "_x0009_", "\t", "_x005F_", "_")

func (e *element) value() string { return unescapeXLSX.Replace(string(e.text)) }

// walk calls visit at the end of each element of a part, if the workbook names one.
func (w *workbook) walk(part string, visit func(*element)) error {
	if part == "" {
		return nil
	}
	damaged := fmt.Errorf("workbook part %.80q is corrupt; %s", part, saveAs)
	i := slices.IndexFunc(w.zip.File, func(f *zip.File) bool { return strings.EqualFold(f.Name, part) })
	if i < 0 {
		return damaged
	}
	// archive/zip fails a file that is longer than it claims.
	if w.unpacked += min(w.zip.File[i].UncompressedSize64, maxUnpacked+1); w.unpacked > maxUnpacked {
		return fmt.Errorf("the uncompressed workbook exceeds the limit of %d MiB; save the sheet as CSV", maxUnpacked>>20)
	}
	f, err := w.zip.File[i].Open()
	if err != nil {
		return damaged
	}
	defer f.Close()
	limited := &io.LimitedReader{R: f}
	decoder, open := xml.NewDecoder(limited), []element{{}}
	for w.overLimit == nil {
		limited.N = maxXMLToken
		token, err := decoder.Token()
		if err == io.EOF && limited.N > 0 {
			return nil
		} else if err != nil || len(open) > maxDepth {
			return damaged
		}
		e := &open[len(open)-1]
		switch t := token.(type) {
		case xml.StartElement:
			w.spend(0)
			open = append(open, element{StartElement: t, parent: e.Name.Local})
		case xml.CharData:
			if e.Name.Local == "t" || e.Name.Local == "v" {
				e.text = append(e.text, t...)
			}
		case xml.EndElement:
			visit(e)
			open = open[:len(open)-1]
			switch parent := &open[len(open)-1]; e.Name.Local {
			case "t", "v", "r", "is": // but not rPh, the pronunciation
				parent.text = append(parent.text, e.text...)
			case "f":
				parent.formula = true
			}
		}
	}
	return w.overLimit
}
