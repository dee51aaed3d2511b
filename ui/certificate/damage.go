package certificate

import (
	"bytes"
	"encoding/json"
)

// pageStart is how every page begins. A browser that saves one writes it differently.
const pageStart = "<!doctype html>\n<html"

// Damage says what an editor, a browser or a mail program has done to a file that does not verify, or "".
// Such a file may have been forged as well, so this only explains a refusal.
func Damage(file []byte) string {
	has := func(text string) bool { return bytes.Contains(file, []byte(text)) }
	startsWith := func(text string) bool { return bytes.HasPrefix(file, []byte(text)) }
	isPage := has(pageData) || has("lpmos machine certificate verify")
	trimmed := bytes.TrimSpace(file)
	switch {
	case len(trimmed) == 0:
		return "the file is empty"
	case startsWith("%PDF"):
		return "the file is a PDF, and only the HTML and JSON files are signed"
	case startsWith("\xff\xfe"), startsWith("\xfe\xff"):
		return "the file was saved as UTF-16, for example by PowerShell's > operator"
	case !isPage && !has(format):
		return "the file is not an erase certificate"
	case startsWith("\xef\xbb\xbf"):
		return "an editor added a byte order mark to the file"
	case has("\r"):
		return "the line endings were changed, for example by a Windows editor or an email client"
	case isPage && !bytes.HasPrefix(trimmed, []byte(pageStart)):
		return "the HTML was rewritten, for example by a browser's \"Save page\" command"
	case string(file) != string(trimmed)+"\n":
		return "whitespace was added or removed at the start or end of the file"
	case isPage && !bytes.HasSuffix(file, []byte(pageAfter)):
		return "the file does not end with its signature, so it was truncated or appended to"
	case !isPage && !json.Valid(file):
		return "the file is not valid JSON, so it was truncated or edited"
	case !isPage && !isLaidOutAsSigned(file):
		return "the JSON was reformatted"
	}
	return ""
}

func isLaidOutAsSigned(file []byte) bool {
	return bytes.Contains(file, []byte(jsonBefore)) && bytes.HasSuffix(file, []byte(jsonAfter))
}
