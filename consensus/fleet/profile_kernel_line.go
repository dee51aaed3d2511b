package fleet

import (
	"fmt"
	"strings"
)

// KernelLine rewrites a kernel command line so that iPXE passes it on as intended. The kernel treats
// double-quoted text as one word (lib/cmdline.c, next_arg). iPXE has no quoting: it splits at
// spaces, joins with one space, expands ${…}, and interprets "||", "&&", ";" and words starting with
// # (core/exec.c). Quotes meant only for a shell or GRUB are removed, since cloud-init does not
// recognise "ds=nocloud;s=…" with them. initrd= is dropped, because iPXE gets the profile's
// initramfs files.
func KernelLine(args string) (string, error) {
	for i, r := range args {
		if r < ' ' || r > '~' {
			return "", fmt.Errorf("character %q at position %d cannot be passed to a kernel", r, i+1)
		}
	}
	if at := strings.Index(args, "${"); at >= 0 {
		return "", fmt.Errorf("iPXE would expand %.20q at position %d; use {{name}} for variables", args[at:], at+1)
	}
	words, err := kernelWords(args)
	if err != nil {
		return "", err
	}
	var out []string
	for _, word := range words {
		key, value, _ := strings.Cut(word, "=")
		switch {
		case key == "initrd":
			continue
		case strings.HasPrefix(key, "lpmos."):
			return "", fmt.Errorf("%q is reserved for LPMOS", word)
		case strings.Contains(word, "  "):
			return "", fmt.Errorf("%q has several spaces in a row, which iPXE would collapse into one", word)
		case strings.Contains(key, " "):
			word = `"` + word + `"`
		case strings.Contains(value, " "):
			word = key + `="` + value + `"`
		}
		out = append(out, word)
	}
	line := strings.Join(out, " ")
	for _, word := range strings.Fields(line) {
		if word == "||" || word == "&&" || word == ";" || word[0] == '#' {
			return "", fmt.Errorf("iPXE treats %q as its own syntax and ends the line there", word)
		}
	}
	return line, nil
}

// kernelWords splits a command line as the kernel does. The words have no quotes any more.
func kernelWords(args string) (words []string, err error) {
	var word strings.Builder
	quoted := 0 // where the open quote is, from 1
	end := func() {
		if word.Len() > 0 {
			words = append(words, word.String())
		}
		word.Reset()
	}
	for i, r := range args {
		switch {
		case r == '"' && quoted == 0:
			quoted = i + 1
		case r == '"':
			quoted = 0
		case r == ' ' && quoted == 0:
			end()
		default:
			word.WriteRune(r)
		}
	}
	if quoted > 0 {
		return nil, fmt.Errorf("unclosed quote at position %d", quoted)
	}
	end()
	return words, nil
}
