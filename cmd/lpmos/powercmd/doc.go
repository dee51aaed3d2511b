// Package powercmd has the commands for BMCs, power and consoles.
package powercmd
