package main

import (
	"cmp"
	"go/constant"
	"go/types"
	"maps"
	"slices"
	"strings"
)

const (
	module     = "github.com/lpmos/lpmos/"
	clientPath = module + "ui/api/client"
	typesPath  = module + "ui/api/types"
)

// exposed is the set of declarations that a program can reach from the client.
type exposed struct {
	objects  map[types.Object]bool
	followed map[*types.TypeName]bool
	previous string // the source of the previous release's record
}

func findExposed(previous string, packages map[string]*types.Package) exposed {
	e := exposed{objects: map[types.Object]bool{}, followed: map[*types.TypeName]bool{}, previous: previous}
	for path, p := range packages {
		for _, object := range exportedBy(p) {
			if isDocumented(path) {
				e.objects[object] = true
				e.follow(object.Type())
			}
		}
	}
	// Constants and aliases point to the exposed types, and not the other way round.
	owners := map[*types.Package]bool{}
	for object := range e.objects {
		owners[object.Pkg()] = true
	}
	for p := range owners {
		for _, object := range exportedBy(p) {
			if e.isValueOrAlias(object) || isFieldValue(object) {
				e.objects[object] = true
			}
		}
	}
	return e
}

func isDocumented(path string) bool { return path == clientPath || path == typesPath }

func exportedBy(p *types.Package) []types.Object {
	var objects []types.Object
	for _, name := range p.Scope().Names() {
		if object := p.Scope().Lookup(name); object.Exported() {
			objects = append(objects, object)
		}
	}
	return objects
}

// isValueOrAlias reports whether a declaration is a constant of an exposed type, or another name for such a type.
func (e exposed) isValueOrAlias(object types.Object) bool {
	switch object.(type) {
	case *types.Const, *types.TypeName:
		named, ok := types.Unalias(object.Type()).(*types.Named)
		return ok && e.objects[named.Obj()]
	}
	return false
}

// isFieldValue reports whether a declaration is a constant for a field of a basic type, such as fleet.PowerOn.
func isFieldValue(object types.Object) bool {
	c, ok := object.(*types.Const)
	if !ok {
		return false
	}
	_, isBasic := c.Type().(*types.Basic)
	isString := isBasic && c.Val().Kind() == constant.String
	switch c.Pkg().Path() {
	case module + "consensus/fleet":
		return isString
	case module + "agent/wire":
		return isString && strings.HasPrefix(c.Name(), "Code")
	}
	return false
}

// follow adds our named types within t, and those that their fields and methods lead to.
func (e exposed) follow(t types.Type) {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		e.followNamed(t)
	case *types.Map:
		e.follow(t.Key())
		e.follow(t.Elem())
	case interface{ Elem() types.Type }:
		e.follow(t.Elem())
	case *types.Struct:
		for field := range t.Fields() {
			e.follow(field.Type())
		}
	case *types.Signature:
		e.follow(t.Params())
		e.follow(t.Results())
	case *types.Tuple:
		for v := range t.Variables() {
			e.follow(v.Type())
		}
	}
}

func (e exposed) followNamed(t *types.Named) {
	name := t.Obj()
	if name.Pkg() == nil || !strings.HasPrefix(name.Pkg().Path(), module) || e.followed[name] {
		return
	}
	e.followed[name] = true
	if name.Exported() {
		e.objects[name] = true
	}
	if _, isStruct := t.Underlying().(*types.Struct); !isStruct {
		e.follow(t.Underlying())
	}
	for _, member := range e.members(t) {
		e.follow(member.Type())
	}
}

// members returns the exported fields and stable methods of a type, with those that an unexported embedded type gives it.
func (e exposed) members(t *types.Named) []types.Object {
	var members []types.Object
	if fields, ok := t.Underlying().(*types.Struct); ok {
		for field := range fields.Fields() {
			members = append(members, field)
			embedded, isNamed := field.Type().(*types.Named)
			if isNamed && field.Embedded() && !field.Exported() {
				members = append(members, e.members(embedded)...)
			}
		}
	}
	for method := range t.Methods() {
		if e.isStableMethod(t.Obj(), method) {
			members = append(members, method)
		}
	}
	return slices.DeleteFunc(members, func(member types.Object) bool { return !member.Exported() })
}

// isStableMethod reports whether programs may rely on a method. Types outside the documented packages are free to gain
// methods, so only those that 0.8.0 exposed are carried from one record to the next.
func (e exposed) isStableMethod(owner *types.TypeName, method *types.Func) bool {
	if isDocumented(owner.Pkg().Path()) {
		return true
	}
	expression := qualifiedName(owner) + ")." + method.Name()
	return strings.Contains(e.previous, expression+"(") || strings.Contains(e.previous, expression+"\n")
}

func (e exposed) sorted() []types.Object {
	return slices.SortedFunc(maps.Keys(e.objects), func(a, b types.Object) int {
		return cmp.Compare(qualifiedName(a), qualifiedName(b))
	})
}

func qualifiedName(object types.Object) string { return object.Pkg().Name() + "." + object.Name() }
