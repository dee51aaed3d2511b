package fleet

import (
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"go/types"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const modulePath = "github.com/lpmos/lpmos/"

// program is the type-checked source of one of our packages and of all that it imports.
type program struct {
	files        *token.FileSet
	context      build.Context
	info         types.Info
	packages     map[string]*types.Package
	declarations []*declaration
	byObject     map[types.Object]*declaration
	importers    map[string][]string // our files, by the path that they import
}

// declaration is a function, method, type, variable or constant of ours.
type declaration struct {
	name     string // "fleet.State.Apply"
	file     string // from the top of the repository
	node     ast.Node
	object   types.Object
	method   string
	receiver types.Object
	from     *declaration // what reached it first
}

func loadProgram(t *testing.T, folder string) *program {
	t.Helper()
	root, err := exec.CommandContext(t.Context(), "go", "env", "GOROOT").Output() // -trimpath hides it from the test
	if err != nil {
		t.Fatalf("go env GOROOT: %v", err)
	}
	p := &program{
		files:   token.NewFileSet(),
		context: build.Default,
		info: types.Info{Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{},
			Types: map[ast.Expr]types.TypeAndValue{}},
		packages:  map[string]*types.Package{"unsafe": types.Unsafe},
		byObject:  map[types.Object]*declaration{},
		importers: map[string][]string{},
	}
	p.context.GOROOT = strings.TrimSpace(string(root))
	p.context.CgoEnabled = false
	if _, err := p.Import(modulePath + folder); err != nil {
		t.Fatal(err)
	}
	return p
}

// Import implements types.Importer for our packages and the standard library.
func (p *program) Import(path string) (*types.Package, error) {
	if pkg := p.packages[path]; pkg != nil {
		return pkg, nil
	}
	folder, isOurs := strings.CutPrefix(path, modulePath)
	dir := filepath.Join(p.context.GOROOT, "src", path)
	if strings.HasPrefix(path, "golang.org/x/") { // as imported by the standard library
		dir = filepath.Join(p.context.GOROOT, "src/vendor", path)
	}
	if isOurs {
		dir = filepath.Join("../..", folder)
	}
	found, err := p.context.ImportDir(dir, 0)
	if err != nil {
		return nil, err
	}
	var files []*ast.File
	for _, name := range found.GoFiles {
		file, err := parser.ParseFile(p.files, filepath.Join(dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	config := types.Config{Importer: p, IgnoreFuncBodies: !isOurs}
	pkg, err := config.Check(path, p.files, files, &p.info)
	if err != nil {
		return nil, err
	}
	p.packages[path] = pkg
	if isOurs {
		for i, file := range files {
			p.addFile(folder+"/"+found.GoFiles[i], file)
		}
	}
	return pkg, nil
}

func (p *program) addFile(name string, file *ast.File) {
	add := func(id *ast.Ident, node ast.Node) {
		object := p.info.Defs[id]
		d := &declaration{name: file.Name.Name + "." + id.Name, file: name, node: node, object: object}
		if f, isFunc := object.(*types.Func); isFunc && f.Signature().Recv() != nil {
			receiver := f.Signature().Recv().Type()
			if pointer, isPointer := receiver.(*types.Pointer); isPointer {
				receiver = pointer.Elem()
			}
			d.receiver = types.Unalias(receiver).(*types.Named).Obj()
			d.method = id.Name
			d.name = file.Name.Name + "." + d.receiver.Name() + "." + id.Name
		}
		p.declarations = append(p.declarations, d)
		p.byObject[object] = d
	}
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.ImportSpec:
			imported := strings.Trim(node.Path.Value, `"`)
			p.importers[imported] = append(p.importers[imported], name)
		case *ast.FuncDecl:
			add(node.Name, node)
		case *ast.TypeSpec:
			add(node.Name, node)
		case *ast.ValueSpec:
			for _, id := range node.Names {
				add(id, node)
			}
		default:
			return true
		}
		return false
	})
}

// reach returns the entries and everything that they refer to, directly or not. It does not look into a declaration
// for which stop is true. A call through an interface reaches the methods of that name of all reached types.
func (p *program) reach(isEntry, stop func(*declaration) bool) (reached []*declaration) {
	seen := map[*declaration]bool{}
	add := func(d, from *declaration) {
		if d != nil && !seen[d] {
			seen[d] = true
			d.from = from
			reached = append(reached, d)
		}
	}
	for _, d := range p.declarations {
		if isEntry(d) {
			add(d, nil)
		}
	}
	// The standard library calls these.
	dynamic := map[string]bool{"String": true, "Error": true, "IsZero": true, "Format": true, "Unwrap": true, "Is": true, "As": true,
		"MarshalJSON": true, "UnmarshalJSON": true, "MarshalText": true, "UnmarshalText": true}
	for next := 0; next < len(reached); {
		for ; next < len(reached); next++ {
			d := reached[next]
			if stop(d) {
				continue
			}
			for _, object := range p.usedIn(d.node) {
				add(p.byObject[object], d)
				if isInterfaceMethod(object) {
					dynamic[object.Name()] = true
				}
			}
		}
		for _, d := range p.declarations {
			owner := p.byObject[d.receiver]
			if dynamic[d.method] && seen[owner] {
				add(d, owner)
			}
		}
	}
	return reached
}

func (p *program) usedIn(node ast.Node) (objects []types.Object) {
	for child := range ast.Preorder(node) {
		id, _ := child.(*ast.Ident)
		switch object := p.info.Uses[id].(type) {
		case nil:
		case *types.Func:
			objects = append(objects, object.Origin())
		default:
			objects = append(objects, object)
		}
	}
	return objects
}

func isInterfaceMethod(object types.Object) bool {
	f, isFunc := object.(*types.Func)
	return isFunc && f.Signature().Recv() != nil && types.IsInterface(f.Signature().Recv().Type())
}

// trail says how the declaration was reached.
func (d *declaration) trail() string {
	var names []string
	for ; d != nil; d = d.from {
		names = append(names, d.name)
	}
	slices.Reverse(names)
	return strings.Join(names, " → ")
}
