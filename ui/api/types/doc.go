// Package types has the requests and answers of the API, and the frames of its sockets. Clients need nothing else of
// the server. Type names are schema names in the OpenAPI document: renaming one breaks generated clients.
package types
