// Package sitecmd has the commands that export a site and apply it.
package sitecmd
