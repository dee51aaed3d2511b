package openapi

import (
	"cmp"
	"maps"
	"reflect"
	"strings"

	"github.com/danielgtaylor/huma/v2"
)

// declareNulls allows null for the pointers to objects that are sent even when nil. huma does that only for scalars
// and slices. Such a field refers to a nullable copy of its schema, because tools that follow only $ref would lose
// its properties behind an anyOf. The schemas in published must not share their properties with the originals.
func declareNulls(published, original huma.Registry) {
	const prefix, suffix = "#/components/schemas/", "OrNull"
	for name, schema := range maps.Clone(published.Map()) {
		t := original.TypeFromRef(prefix + name)
		if t == nil || t.Kind() != reflect.Struct {
			continue
		}
		for _, field := range reflect.VisibleFields(t) {
			key, options, _ := strings.Cut(field.Tag.Get("json"), ",")
			key = cmp.Or(key, field.Name)
			property := schema.Properties[key]
			sendsNull := field.Type.Kind() == reflect.Pointer && !strings.Contains(options, "omit")
			if !sendsNull || property == nil || property.Ref == "" {
				continue
			}
			nullable := *published.SchemaFromRef(property.Ref)
			nullable.Nullable = true
			ref := property.Ref + suffix
			published.Map()[strings.TrimPrefix(ref, prefix)] = &nullable
			schema.Properties[key] = &huma.Schema{Ref: ref, Description: property.Description, Deprecated: property.Deprecated}
		}
	}
}
