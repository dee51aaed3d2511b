package site

import (
	"encoding/json"
	"reflect"
)

type schema = map[string]any

// Schema returns the JSON Schema of a site's file. It is of draft 7, which editors support best.
func Schema() []byte {
	root := schemaOf(reflect.TypeFor[Site]())
	root["$schema"] = "http://json-schema.org/draft-07/schema#"
	root["title"] = "LPMOS site"
	root["patternProperties"] = schema{"^" + ownKeys: schema{"description": "Ignored. Use it to define YAML anchors"}}
	text, _ := json.MarshalIndent(root, "", "  ") // it has only maps, lists and texts
	return append(text, '\n')
}

func schemaOf(t reflect.Type) schema {
	if t == reflect.TypeFor[Addresses]() {
		return schema{"type": []string{"array", "string"}, "items": schema{"type": "string"}}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return schemaOf(t.Elem())
	case reflect.Struct:
		return objectSchema(t)
	case reflect.Slice:
		return schema{"type": "array", "items": schemaOf(t.Elem())}
	case reflect.Map: // people write unit: 12 without quotes
		return schema{"type": "object", "additionalProperties": schema{"type": []string{"string", "number", "boolean"}}}
	case reflect.Bool:
		return schema{"type": "boolean"}
	case reflect.Int:
		return schema{"type": "integer"}
	}
	return schema{"type": "string"}
}

func objectSchema(t reflect.Type) schema {
	properties := schema{}
	var required []string
	for _, k := range keysOf(t) {
		property := schemaOf(k.field.Type)
		if k.plain {
			property["type"] = []string{"object", "string"}
		}
		if k.listField() != "" {
			property = schema{"oneOf": []schema{property, {"type": "array", "items": property}}}
		}
		if choices := k.choices(); choices != nil {
			property["enum"] = choices
		}
		if doc := k.field.Tag.Get("doc"); doc != "" {
			property["description"] = doc
		}
		if k.required {
			required = append(required, k.name)
		}
		properties[k.name] = property
	}
	object := schema{"type": "object", "properties": properties, "additionalProperties": false}
	if required != nil {
		object["required"] = required
	}
	if t == reflect.TypeFor[Reference]() {
		object["minProperties"], object["maxProperties"] = 1, 1
	}
	return object
}
