// Package api is the REST interface of a node for people, scripts and the
// command line: JSON under /api/v1, described by the OpenAPI 3.1 document at
// /openapi.json, errors as RFC 9457 problems.
//
// It has no rules of its own. A request becomes a command, the fleet's rules decide, and a refusal is
// returned with the matching status. Package types has the requests and answers, and package view builds what is shown.
package api
