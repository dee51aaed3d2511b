package confine

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"strconv"
)

// UsualName is the default user of a node.
const UsualName = "lpmos"

// usualID is used if no user has that name. Neither Debian nor systemd allocates ids from 65520 to
// 65533, so no other files or processes have it.
const usualID = 65527

// User is the account that a node runs as.
type User struct {
	Name     string // for people
	UID, GID int
}

// Root says whether the user is root.
func (u User) Root() bool { return u.UID == 0 }

// String is the user as errors and logs name it.
func (u User) String() string {
	if u.Name == "" {
		return "user " + strconv.Itoa(u.UID)
	}
	return fmt.Sprintf("user %s (%d)", u.Name, u.UID)
}

// Find returns the user with this name or id; an empty name means the default user.
func Find(name string) (User, error) {
	asked := name
	if name == "" {
		name = UsualName
	}
	found, err := user.Lookup(name)
	var unknown user.UnknownUserError
	// A container may have no /etc/passwd at all.
	if errors.As(err, &unknown) || errors.Is(err, os.ErrNotExist) {
		id, notNumber := strconv.ParseUint(name, 10, 31)
		switch {
		case asked == "":
			id = usualID
		case notNumber != nil:
			return User{}, fmt.Errorf("user: %q does not exist on this host; create the user, or specify a numeric UID", asked)
		}
		named, err := user.LookupId(strconv.FormatUint(id, 10))
		switch {
		case err == nil && asked == "":
			return User{}, fmt.Errorf("user: %s does not exist on this host, and the fallback UID %d belongs to %s; create the user (useradd --system %s), or choose another with --user", UsualName, id, named.Username, UsualName)
		case err != nil:
			return User{UID: int(id), GID: int(id)}, nil
		}
		found = named
	} else if err != nil {
		return User{}, fmt.Errorf("user: %w", err)
	}
	uid, err := strconv.Atoi(found.Uid)
	gid, gidErr := strconv.Atoi(found.Gid)
	if err := errors.Join(err, gidErr); err != nil {
		return User{}, fmt.Errorf("user %s: %w", name, err)
	}
	return User{Name: found.Username, UID: uid, GID: gid}, nil
}

// Current returns the user of this process.
func Current() User { return User{UID: os.Geteuid(), GID: os.Getegid()} }
