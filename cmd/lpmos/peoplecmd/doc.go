// Package peoplecmd has the commands for signing in, users, sessions, tokens and the identity provider.
package peoplecmd
