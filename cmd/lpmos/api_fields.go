package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

// maxFieldFile is more than any field of the API may hold, in bytes.
const maxFieldFile = 8 << 20

// apiField is one -f or -F of "lpmos api".
type apiField struct {
	key    string
	text   string
	isJSON bool
}

// readAPIFields reads the values of -f and of -F.
func readAPIFields(text, typed []string) (fields []apiField, err error) {
	for i, word := range slices.Concat(text, typed) {
		key, value, isPair := strings.Cut(word, "=")
		if !isPair || key == "" {
			return nil, fmt.Errorf("invalid field %.60q: use KEY=VALUE", word)
		}
		field := apiField{key: key, text: value}
		path, isFile := strings.CutPrefix(value, "@")
		isTyped := i >= len(text)
		switch {
		case isTyped && isFile:
			field.text, err = readFieldFile(path)
			if err != nil {
				return nil, fmt.Errorf("field %s: %w", key, err)
			}
		case isTyped:
			field.isJSON = json.Valid([]byte(value))
		}
		fields = append(fields, field)
	}
	return fields, nil
}

func readFieldFile(path string) (string, error) {
	if path == "-" && cli.OnWindows {
		return readField(os.Stdin, "standard input")
	}
	if path == "-" {
		path = "/dev/stdin"
	}
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer func() { _ = file.Close() }()
	return readField(file, path)
}

func readField(file io.Reader, name string) (string, error) {
	text, err := io.ReadAll(io.LimitReader(file, maxFieldFile+1))
	if len(text) > maxFieldFile {
		return "", fmt.Errorf("%s exceeds the limit of 8 MiB; use --input to send a larger file as the request body", name)
	}
	return string(text), err
}

// fieldKey is KEY, followed by any number of [NAME] and at most one [].
var fieldKey = regexp.MustCompile(`^[^\[\]]+(\[[^\[\]]+\])*(\[\])?$`)

// apiBody makes a JSON object of the fields.
func apiBody(fields []apiField) ([]byte, error) {
	body := map[string]any{}
	for _, field := range fields {
		if !fieldKey.MatchString(field.key) {
			return nil, fmt.Errorf("invalid field name %.60q: use KEY, KEY[NAME] or KEY[]", field.key)
		}
		if !field.addTo(body) {
			return nil, fmt.Errorf("field %.60q conflicts with an earlier field; use KEY[]=VALUE for an array", field.key)
		}
	}
	return json.Marshal(body)
}

// addTo reports whether the field's place in the object was free.
func (f apiField) addTo(object map[string]any) bool {
	var value any = f.text
	if f.isJSON {
		value = json.RawMessage(f.text)
	}
	key, isArray := strings.CutSuffix(f.key, "[]")
	steps := strings.Split(strings.ReplaceAll(key, "]", ""), "[")
	last := steps[len(steps)-1]
	for _, step := range steps[:len(steps)-1] {
		if object[step] == nil {
			object[step] = map[string]any{}
		}
		inner, isObject := object[step].(map[string]any)
		if !isObject {
			return false
		}
		object = inner
	}
	earlier, wasArray := object[last].([]any)
	switch {
	case isArray && (wasArray || object[last] == nil):
		object[last] = append(earlier, value)
	case object[last] == nil:
		object[last] = value
	default:
		return false
	}
	return true
}
