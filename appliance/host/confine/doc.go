// Package confine drops the privileges that a node does not need. It leaves a non-root user, two
// capabilities, and no way to gain more or to start a program. An attacker who takes over a node gets
// the process and its data directory, but not the host.
//
// This happens in place, without re-executing: the configuration, which may be readable only by root,
// is already loaded, and the process keeps its id and name. It applies to every thread and cannot be
// undone.
package confine
