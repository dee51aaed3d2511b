// Package newcomer tries the README's first command as a new user would: in a fresh, booted Debian, as an
// ordinary user with sudo, with cold caches. Like the build itself, it needs a Debian mirror and Go's modules.
package newcomer
