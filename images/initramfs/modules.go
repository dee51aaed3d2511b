package initramfs

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// Modules are the modules of one kernel. Only those that are asked for are unpacked: depmod would unpack all 4,000.
type Modules struct {
	// KeepXZ makes AddTo leave modules packed with xz, for a kernel that unpacks them. Those that a machine
	// does not load then cost it no time, and a fifth of the memory.
	KeepXZ bool

	added   map[string]Module // file → a module from elsewhere
	dir     string            // …/lib/modules/VERSION
	version string            // of the kernel
	order   []string          // files in the order of the kernel's build, which ranks the drivers for one device
	byName  map[string]string // name → file
	builtin map[string]bool   // names that are part of the kernel itself

	known   map[string]Module // file → what info has read, without the data
	readErr error             // of the first file that info could not read
}

// Open lists the modules in dir, which is …/lib/modules/VERSION.
func Open(dir string) (*Modules, error) {
	m := &Modules{dir: dir, version: filepath.Base(dir), byName: map[string]string{}, builtin: map[string]bool{},
		added: map[string]Module{}, known: map[string]Module{}}
	if err := m.list(); err != nil {
		return nil, fmt.Errorf("kernel modules: %w", err)
	}
	if len(m.order) == 0 {
		return nil, fmt.Errorf("there are no kernel modules in %s", dir)
	}
	return m, nil
}

func (m *Modules) list() error {
	// The walk is in lexical order, so a module in updates replaces that in kernel, as it does for depmod.
	err := fs.WalkDir(os.DirFS(m.dir), ".", func(file string, entry fs.DirEntry, err error) error {
		_, extension, _ := strings.Cut(path.Base(file), ".")
		if err == nil && !entry.IsDir() && slices.Contains([]string{"ko", "ko.xz", "ko.zst", "ko.gz"}, extension) {
			m.byName[Name(file)] = file
		}
		return err
	})
	if err != nil {
		return err
	}
	rank := map[string]int{}
	err = eachLine(filepath.Join(m.dir, "modules.order"), func(line string) { rank[Name(line)] = len(rank) })
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	m.order = slices.SortedFunc(maps.Values(m.byName), func(a, b string) int {
		return cmp.Or(cmp.Compare(rank[Name(a)], rank[Name(b)]), cmp.Compare(a, b))
	})
	return eachLine(filepath.Join(m.dir, "modules.builtin"), func(line string) { m.builtin[Name(line)] = true })
}

// info returns what a module says about itself. Exported methods that use it must return readErr.
func (m *Modules) info(file string) Module {
	if module, added := m.added[file]; added {
		return module
	}
	if module, known := m.known[file]; known {
		return module
	}
	module, err := ReadModule(filepath.Join(m.dir, file))
	if err != nil && m.readErr == nil {
		m.readErr = fmt.Errorf("kernel modules: %s: %w", file, err)
	}
	module.data = nil
	m.known[file] = module
	return module
}

// provider returns the file for a soft dependency, or "". Those count as hard ones, because nothing in an initramfs
// answers when the kernel requests a module: without its checksum, ext4 mounts nothing and bnx2x does not even load.
// Of the modules that share an alias, it takes the generic one. The others may refuse to load on this processor.
func (m *Modules) provider(name string) string {
	if file := m.byName[strings.ReplaceAll(name, "-", "_")]; file != "" {
		return file
	}
	// A device's alias starts with its bus, and its driver may be anywhere. The other aliases in soft dependencies are
	// algorithms, so most modules need not be unpacked.
	isDevice := strings.Contains(name, ":")
	var names []string
	for _, file := range m.order {
		mayProvide := isDevice || path.Base(path.Dir(file)) == "crypto"
		if mayProvide && slices.Contains(m.info(file).Aliases, name) {
			names = append(names, Name(file))
		}
	}
	slices.Sort(names)
	for _, n := range names {
		if strings.HasSuffix(n, "_generic") {
			return m.byName[n]
		}
	}
	if len(names) > 0 {
		return m.byName[names[0]]
	}
	return ""
}

// eachLine calls do with every line of a file.
func eachLine(name string, do func(line string)) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	s := bufio.NewScanner(f)
	s.Buffer(nil, 1<<20)
	for s.Scan() {
		do(s.Text())
	}
	return s.Err()
}

// Name is the name of the module in a file: "kernel/fs/fat/nls-x.ko.xz" holds
// nls_x.
func Name(file string) string {
	name, _, _ := strings.Cut(path.Base(file), ".")
	return strings.ReplaceAll(name, "-", "_")
}

// Add takes in a module from elsewhere, in place of the kernel's own of that name.
func (m *Modules) Add(module Module) error {
	if m.builtin[module.Name] {
		return fmt.Errorf("kernel %s has %s built in, so it cannot be replaced with a module", m.version, module.Name)
	}
	file := m.byName[module.Name]
	if file == "" {
		file = "updates/" + module.Name + ".ko"
	}
	// An added driver ranks before the kernel's own.
	m.order = slices.Insert(slices.DeleteFunc(m.order, func(other string) bool { return other == file }), 0, file)
	m.byName[module.Name], m.added[file] = file, module
	return nil
}

// Has reports whether a pattern of Resolve matches a module, or something built into the kernel.
func (m *Modules) Has(pattern string) bool {
	return m.builtin[pattern] || len(m.matching(pattern)) > 0
}

// matching returns the names that match a pattern, sorted. A malformed pattern matches none.
func (m *Modules) matching(pattern string) (names []string) {
	for name := range m.byName {
		if ok, _ := path.Match(pattern, name); ok {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Resolve returns the files of the modules whose names match the patterns
// (path.Match, "virtio*"), and of all they need, in an order in which they can
// be loaded. A pattern that matches no module and nothing built into the kernel
// is an error: a driver has been renamed, and a machine would stay without it.
func (m *Modules) Resolve(patterns []string) ([]string, error) {
	var wanted, unknown []string
	for _, pattern := range patterns {
		if !m.Has(pattern) {
			unknown = append(unknown, pattern)
		}
		for _, name := range m.matching(pattern) {
			wanted = append(wanted, m.byName[name])
		}
	}
	files := m.withNeeds(wanted...)
	for _, file := range files {
		for _, need := range m.added[file].Needs {
			if !m.Has(Name(need)) {
				unknown = append(unknown, fmt.Sprintf("%s (required by %s)", need, Name(file)))
			}
		}
	}
	if len(unknown) > 0 {
		return nil, fmt.Errorf("modules not found in kernel %s: %s", m.version, strings.Join(unknown, ", "))
	}
	return files, m.readErr
}

// withNeeds returns the files, each after all that it needs.
func (m *Modules) withNeeds(wanted ...string) (files []string) {
	have := map[string]bool{"": true} // "" is the file of what is built in
	var add func(file string)
	add = func(file string) {
		if have[file] {
			return
		}
		have[file] = true // before its needs, which may go in circles
		for _, need := range m.info(file).Before {
			add(m.provider(need))
		}
		for _, need := range m.info(file).Needs {
			add(m.byName[Name(need)])
		}
		files = append(files, file)
	}
	for _, file := range wanted {
		add(file)
	}
	return files
}

// AddTo puts the files, and the lists cut down to them, into an archive under /lib/modules/VERSION.
func (m *Modules) AddTo(a *Archive, files []string) error {
	root := "lib/modules/" + m.version
	var dep, alias bytes.Buffer
	for _, file := range files {
		data, err := m.ReadStored(file)
		if err != nil {
			return err
		}
		a.File(path.Join(root, m.Stored(file)), 0o644, data)
		dep.WriteString(m.Stored(file) + ":")
		for _, need := range slices.Backward(m.withNeeds(file)) {
			if need != file {
				dep.WriteString(" " + m.Stored(need))
			}
		}
		dep.WriteByte('\n')
	}
	for _, file := range m.order {
		if slices.Contains(files, file) {
			for _, pattern := range m.info(file).Aliases {
				alias.WriteString("alias " + pattern + " " + Name(file) + "\n")
			}
		}
	}
	builtin, err := os.ReadFile(filepath.Join(m.dir, "modules.builtin"))
	if err != nil {
		return fmt.Errorf("kernel modules: %w", err)
	}
	a.File(path.Join(root, "modules.dep"), 0o644, dep.Bytes())
	a.File(path.Join(root, "modules.alias"), 0o644, alias.Bytes())
	a.File(path.Join(root, "modules.builtin"), 0o644, builtin)
	return m.readErr
}

// Stored is the file under which AddTo stores a module.
func (m *Modules) Stored(file string) string {
	if m.staysPacked(file) {
		return file
	}
	stem, _, _ := strings.Cut(path.Base(file), ".")
	return path.Join(path.Dir(file), stem+".ko")
}

func (m *Modules) staysPacked(file string) bool {
	_, added := m.added[file]
	return m.KeepXZ && !added && path.Ext(file) == ".xz"
}

// ReadStored returns a module as AddTo stores it.
func (m *Modules) ReadStored(file string) ([]byte, error) {
	if m.staysPacked(file) {
		return os.ReadFile(filepath.Join(m.dir, file))
	}
	return m.Read(file)
}

// Read returns a module, unpacked.
func (m *Modules) Read(file string) ([]byte, error) {
	if module, added := m.added[file]; added {
		return module.data, nil
	}
	data, err := readUnpacked(filepath.Join(m.dir, file))
	if err != nil {
		return nil, fmt.Errorf("kernel modules: %s: %w", file, err)
	}
	return data, nil
}

// Firmware returns the firmware files that the modules may ask for, sorted. Some are patterns.
func (m *Modules) Firmware(files []string) ([]string, error) {
	var names []string
	for _, file := range files {
		names = append(names, m.info(file).Firmware...)
	}
	slices.Sort(names)
	return slices.Compact(names), m.readErr
}
