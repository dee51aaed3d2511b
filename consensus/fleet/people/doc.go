// Package people holds the sign-in state (users, sessions, API tokens, single-use codes and the identity provider) and
// the commands that change it. Like the rest of the state machine, it does no I/O and reads no clock. Package fleet
// stores the Directory and passes it to each command's Apply.
package people
