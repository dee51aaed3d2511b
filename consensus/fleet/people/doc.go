// Package people says who may sign in: users, sessions, API tokens, one-use codes and the identity provider, with the
// commands that change them. Like all rules of the log, its rules have no I/O and no clock. Package fleet keeps
// the Directory, and hands it to a command's Apply.
package people
