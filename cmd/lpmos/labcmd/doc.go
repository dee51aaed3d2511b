// Package labcmd has the commands for the virtual rack.
package labcmd
