// Package imagecmd has the commands for images, boot files and profiles.
package imagecmd
