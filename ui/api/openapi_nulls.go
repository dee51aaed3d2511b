package api

import (
	"cmp"
	"maps"
	"reflect"
	"strings"

	"github.com/danielgtaylor/huma/v2"
)

// withNulls returns a copy of a struct's schema that allows null for the pointers to objects that are sent even
// when nil. huma does that only for scalars and slices.
func withNulls(schema huma.Schema, t reflect.Type) *huma.Schema {
	if t == nil || t.Kind() != reflect.Struct {
		return &schema
	}
	schema.Properties = maps.Clone(schema.Properties)
	for _, field := range reflect.VisibleFields(t) {
		name, options, _ := strings.Cut(field.Tag.Get("json"), ",")
		name = cmp.Or(name, field.Name)
		property := schema.Properties[name]
		sendsNull := field.Type.Kind() == reflect.Pointer && !strings.Contains(options, "omit")
		if sendsNull && property != nil && property.Ref != "" {
			schema.Properties[name] = &huma.Schema{Description: property.Description, Deprecated: property.Deprecated,
				AnyOf: []*huma.Schema{{Ref: property.Ref}, {Type: "null"}}}
		}
	}
	return &schema
}
