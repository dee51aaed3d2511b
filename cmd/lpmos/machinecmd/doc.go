// Package machinecmd has the commands that show machines, change their records, check them and boot them.
package machinecmd
