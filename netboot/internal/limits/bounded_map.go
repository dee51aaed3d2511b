package limits

// PutBounded sets a key. If the map is full, an arbitrary entry makes room.
func PutBounded[V any](m *map[string]V, limit int, key string, v V) {
	if *m == nil {
		*m = map[string]V{}
	}
	if _, known := (*m)[key]; !known && len(*m) >= limit {
		for other := range *m {
			delete(*m, other)
			break
		}
	}
	(*m)[key] = v
}
