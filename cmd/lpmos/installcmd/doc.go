// Package installcmd has the commands that install and erase machines, and those for tasks, batches and presets.
package installcmd
