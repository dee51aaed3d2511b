// Package hostcmd has the commands for the host of a node: running it, checking it, and its backups.
package hostcmd
