// Package cli is what all commands share: the connection to a node, names, output, the terminal and errors.
package cli
