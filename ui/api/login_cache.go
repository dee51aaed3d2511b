package api

import (
	"hash/maphash"
	"strings"
	"sync"
)

const maxCachedSSHUsers = 4096

// sshUserCache saves parsing user data for every read of an installed machine. It holds only hashes and usernames, so
// user data that has been redacted does not stay in memory. The zero value is ready to use.
type sshUserCache struct {
	mu    sync.Mutex
	names map[uint64]string
}

// sshUserSeed is random, so that nobody can construct user data with the hash of another's.
var sshUserSeed = maphash.MakeSeed()

// sshUserInputs is all that loginSource.sshUser depends on.
type sshUserInputs struct {
	userData, defaultUser string
	hasKeys, earlier      bool
}

// of returns src.sshUser().
func (c *sshUserCache) of(src *loginSource) string {
	key := maphash.Comparable(sshUserSeed, sshUserInputs{src.spec.UserData, src.user, len(src.spec.SSHKeys) > 0, src.earlier})
	c.mu.Lock()
	name, isCached := c.names[key]
	c.mu.Unlock()
	if isCached {
		return name
	}
	name = strings.Clone(src.sshUser()) // a substring would keep all of the user data alive
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.names == nil || len(c.names) >= maxCachedSSHUsers {
		c.names = map[uint64]string{}
	}
	c.names[key] = name
	return name
}
