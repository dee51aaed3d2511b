// Package confirm shows what an action would erase or shut down, and asks the user for confirmation.
package confirm
