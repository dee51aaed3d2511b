package initramfs

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// Modules are the modules of one kernel, as depmod listed them.
type Modules struct {
	// KeepXZ makes AddTo leave modules packed with xz, for a kernel that unpacks them. Those that a machine
	// does not load then cost it no time, and a fifth of the memory.
	KeepXZ bool

	added   map[string]Module   // file → a module from elsewhere
	dir     string              // …/lib/modules/VERSION
	version string              // of the kernel
	deps    map[string][]string // file → files it needs, nearest first
	byName  map[string]string   // name → file
	builtin map[string]bool     // names that are part of the kernel itself
}

// Open reads the lists of dir, which is …/lib/modules/VERSION.
func Open(dir string) (*Modules, error) {
	m := &Modules{dir: dir, version: filepath.Base(dir), deps: map[string][]string{}, byName: map[string]string{}, builtin: map[string]bool{}, added: map[string]Module{}}
	err := eachLine(filepath.Join(dir, "modules.dep"), func(line string) {
		file, needs, ok := strings.Cut(line, ":")
		if ok {
			m.deps[file] = strings.Fields(needs)
			m.byName[Name(file)] = file
		}
	})
	if err != nil {
		return nil, fmt.Errorf("kernel modules: %w", err)
	}
	err = eachLine(filepath.Join(dir, "modules.builtin"), func(line string) { m.builtin[Name(line)] = true })
	if err != nil {
		return nil, fmt.Errorf("kernel modules: %w", err)
	}
	if len(m.deps) == 0 {
		return nil, fmt.Errorf("no kernel modules are listed in %s; run depmod", dir)
	}
	if err := m.foldSoftdeps(); err != nil {
		return nil, fmt.Errorf("kernel modules: %w", err)
	}
	return m, nil
}

// foldSoftdeps makes hard dependencies of the soft ones that have to be loaded
// before ("softdep libcrc32c pre: crc32c", modprobe.d(5)). Nobody in an
// initramfs answers when the kernel asks for a module by itself, and without
// its checksum ext4 mounts nothing and bnx2x does not even load.
func (m *Modules) foldSoftdeps() error {
	provides := map[string][]string{} // alias without wildcards → names
	err := eachLine(filepath.Join(m.dir, "modules.alias"), func(line string) {
		if f := strings.Fields(line); len(f) == 3 && f[0] == "alias" && !strings.ContainsAny(f[1], "*?[") {
			provides[f[1]] = append(provides[f[1]], strings.ReplaceAll(f[2], "-", "_"))
		}
	})
	if err != nil {
		return err
	}
	before := map[string][]string{} // file → files
	err = eachLine(filepath.Join(m.dir, "modules.softdep"), func(line string) {
		f := strings.Fields(line)
		if len(f) < 4 || f[0] != "softdep" || f[2] != "pre:" {
			return
		}
		for _, want := range f[3:] {
			if strings.HasSuffix(want, ":") {
				return
			}
			if file := m.provider(want, provides[want]); file != "" {
				before[m.byName[f[1]]] = append(before[m.byName[f[1]]], file)
			}
		}
	})
	if err != nil {
		return err
	}
	folded := make(map[string][]string, len(m.deps))
	for file, needs := range m.deps {
		all := slices.Clone(needs)
		for _, has := range append([]string{file}, needs...) {
			for _, soft := range before[has] {
				for _, add := range append([]string{soft}, m.deps[soft]...) {
					if add != file && !slices.Contains(all, add) {
						all = append(all, add)
					}
				}
			}
		}
		folded[file] = all
	}
	m.deps = folded
	return nil
}

// provider is the module of a name or, for an alias, the generic one of those
// that share it: the others may refuse to load on this processor.
func (m *Modules) provider(name string, names []string) string {
	if file := m.byName[strings.ReplaceAll(name, "-", "_")]; file != "" {
		return file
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
	return files, nil
}

// withNeeds returns the files, each after all that it needs.
func (m *Modules) withNeeds(wanted ...string) (files []string) {
	have := map[string]bool{"": true} // "" is the file of what is built in
	var add func(file string)
	add = func(file string) {
		if have[file] {
			return
		}
		have[file] = true // before its needs: a damaged list may go in circles
		for _, need := range slices.Backward(m.deps[file]) {
			add(need)
		}
		for _, need := range m.added[file].Needs {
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
	own := map[string]bool{} // names of the kernel's own modules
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
		module, added := m.added[file]
		own[Name(file)] = !added
		for _, pattern := range module.Aliases {
			alias.WriteString("alias " + pattern + " " + module.Name + "\n")
		}
	}
	err := eachLine(filepath.Join(m.dir, "modules.alias"), func(line string) {
		if f := strings.Fields(line); len(f) == 3 && own[strings.ReplaceAll(f[2], "-", "_")] {
			fmt.Fprintln(&alias, line)
		}
	})
	if err != nil {
		return fmt.Errorf("kernel modules: %w", err)
	}
	builtin, err := os.ReadFile(filepath.Join(m.dir, "modules.builtin"))
	if err != nil {
		return fmt.Errorf("kernel modules: %w", err)
	}
	a.File(path.Join(root, "modules.dep"), 0o644, dep.Bytes())
	a.File(path.Join(root, "modules.alias"), 0o644, alias.Bytes())
	a.File(path.Join(root, "modules.builtin"), 0o644, builtin)
	return nil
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
		module, added := m.added[file]
		if !added {
			var err error
			module, err = ReadModule(filepath.Join(m.dir, file))
			if err != nil {
				return nil, fmt.Errorf("kernel modules: %s: %w", file, err)
			}
		}
		names = append(names, module.Firmware...)
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}
