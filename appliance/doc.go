// Package appliance assembles a node: it opens the parts in order (node.go), connects them
// (adapter_*.go), and closes them. It has no rules of its own.
package appliance
