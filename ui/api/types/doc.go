// Package types defines the API's requests, responses and WebSocket frames. Clients need no other server package. Type
// names are schema names in the OpenAPI document, so renaming one breaks generated clients.
package types
