package damage

import (
	"bytes"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// file is the content of a file. The databases are mostly zeros at their end, which only count towards the size.
type file struct {
	data []byte
	size int64
}

func readFile(t *testing.T, path string) file {
	data, err := os.ReadFile(path)
	check(t, err)
	return file{bytes.Clone(bytes.TrimRight(data, "\x00")), int64(len(data))}
}

func (f file) equal(other file) bool {
	return f.size == other.size && bytes.Equal(bytes.TrimRight(f.data, "\x00"), bytes.TrimRight(other.data, "\x00"))
}

func (f file) write(t *testing.T, path string) {
	check(t, os.MkdirAll(filepath.Dir(path), 0o700))
	check(t, os.WriteFile(path, f.data, 0o600))
	check(t, os.Truncate(path, f.size))
}

// readTree returns the files below a directory by their relative paths.
func readTree(t *testing.T, dir string) map[string]file {
	files := map[string]file{}
	check(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			files[path] = readFile(t, filepath.Join(dir, path))
		}
		return err
	}))
	return files
}

// generatedName matches digests, the folders of chunks and snapshots, and the IDs of emergency actions.
var generatedName = regexp.MustCompile(`([0-9a-f]{2}/)?[0-9a-f]{64}|\d+-\d+-\d+|\be-[a-z0-9]{20,}`)

func kindOf(path string) string { return generatedName.ReplaceAllString(path, "*") }

// damage is a damaged version of a file.
type damage struct {
	file
	at        int
	truncated bool
}

func (d damage) String() string {
	if d.truncated {
		return fmt.Sprintf("truncated to %d bytes", d.at)
	}
	return fmt.Sprintf("with a flipped bit in byte %d", d.at)
}

const pageSize = 4096

func (f file) damaged(random *rand.Rand) damage {
	at := random.IntN(len(f.data))
	for f.data[at] == 0 {
		at = random.IntN(len(f.data))
	}
	if random.IntN(3) == 0 {
		if random.IntN(3) == 0 { // to whole lines, or to nothing
			at = bytes.LastIndexByte(f.data[:at], '\n') + 1
		}
		return damage{file{f.data[:at], int64(at)}, at, true}
	}
	if len(f.data) > pageSize && random.IntN(2) == 0 { // a database has its structure at the start of each page
		at = min(at/pageSize*pageSize+random.IntN(16<<random.IntN(4)), len(f.data)-1)
	}
	data := bytes.Clone(f.data)
	data[at] ^= 1 << random.IntN(8)
	return damage{file{data, f.size}, at, false}
}
