package bootmenu

import "github.com/lpmos/lpmos/agent/disk"

// remembered reads each file and folder once, although a menu is run many times. A read may have to
// inflate a chunk of the image.
type remembered struct {
	Files
	files   map[readRequest]answer[[]byte]
	folders map[string]answer[[]disk.Entry]
}

type readRequest struct {
	path  string
	limit int64
}

type answer[T any] struct {
	value T
	err   error
}

func remember(files Files) *remembered {
	return &remembered{files, map[readRequest]answer[[]byte]{}, map[string]answer[[]disk.Entry]{}}
}

func (r *remembered) ReadFile(path string, limit int64) ([]byte, error) {
	a, known := r.files[readRequest{path, limit}]
	if !known {
		a.value, a.err = r.Files.ReadFile(path, limit)
		r.files[readRequest{path, limit}] = a
	}
	return a.value, a.err
}

func (r *remembered) List(path string) ([]disk.Entry, error) {
	a, known := r.folders[path]
	if !known {
		a.value, a.err = r.Files.List(path)
		r.folders[path] = a
	}
	return a.value, a.err
}
