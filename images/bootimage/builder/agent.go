package builder

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"go/version"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// SourceDigest identifies the agent's source.
func SourceDigest(source fs.FS) (string, error) {
	sum := sha256.New()
	err := fs.WalkDir(source, ".", func(path string, _ fs.DirEntry, err error) error {
		isSource := strings.HasSuffix(path, ".go") || strings.HasSuffix(path, ".sh")
		if err != nil || !isSource {
			return err
		}
		data, err := fs.ReadFile(source, path)
		fmt.Fprintf(sum, "%s %d\n%s", path, len(data), data)
		return err
	})
	return hex.EncodeToString(sum.Sum(nil)), err
}

var moduleHead = regexp.MustCompile(`(?m)^module \S+\s+go (\S+)`)

// Compiler copies the agent's source into the empty directory dir, and returns an Agent that compiles it
// there. It needs a Go toolchain but no network, since the agent imports no other module.
func Compiler(ctx context.Context, source fs.FS, agentVersion, dir string, log func(string, ...any)) (Agent, error) {
	mod, _ := fs.ReadFile(source, "go.mod")
	head := moduleHead.FindSubmatch(mod)
	if head == nil {
		return nil, errors.New("the agent source code has no go.mod with a Go version")
	}
	tool, err := findGo(ctx, goPlaces(), "go"+string(head[1]))
	if err != nil {
		return nil, err
	}
	if err := os.CopyFS(dir, source); err != nil {
		return nil, err
	}
	// Without the requirements, which are the node's.
	if err := os.WriteFile(filepath.Join(dir, "go.mod"), head[0], 0o644); err != nil {
		return nil, err
	}
	userCache, _ := os.UserCacheDir() // a service has none
	cache := cmp.Or(os.Getenv("GOCACHE"), filepath.Join(cmp.Or(userCache, dir), "go-build"))
	experiment := smallJSON(ctx, tool, cache)
	return func(ctx context.Context, arch string) ([]byte, error) {
		log("compiling the agent for %s with %s", arch, tool)
		out := filepath.Join(dir, "agent-"+arch)
		// The same flags as in the Makefile.
		cmd := goCommand(ctx, tool, "build", "-trimpath", "-buildvcs=false", "-tags", "nethttpomithttp2",
			"-ldflags", "-s -w -X main.version="+agentVersion, "-o", out, "./cmd/lpmos-agent")
		cmd.Dir = dir
		cmd.Env = append(cmd.Env, "GOARCH="+arch, "GOCACHE="+cache, "GOPATH="+filepath.Join(dir, "gopath"), "GOTMPDIR="+filepath.Dir(dir))
		cmd.Env = append(cmd.Env, "GOAMD64=v1", "GOARM64=v8.0", "GOEXPERIMENT="+experiment)
		if said, err := cmd.CombinedOutput(); err != nil {
			return nil, fmt.Errorf("failed to compile the agent for %s: %w: %s", arch, err, bytes.TrimSpace(said))
		}
		return os.ReadFile(out)
	}, nil
}

// smallJSON returns the experiment that keeps Go 1.27's larger JSON engine out of the agent, or "" if this
// toolchain has no such switch.
func smallJSON(ctx context.Context, tool, cache string) string {
	const experiment = "nojsonv2"
	cmd := goCommand(ctx, tool, "list", "-C", "/", "unsafe")
	cmd.Env = append(cmd.Env, "GOCACHE="+cache, "GOEXPERIMENT="+experiment)
	if cmd.Run() != nil {
		return ""
	}
	return experiment
}

// goCommand ignores the user's settings: GOAMD64=v3, for one, gives an agent that older machines cannot run.
func goCommand(ctx context.Context, tool string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, tool, args...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "GOENV=off", "GOTOOLCHAIN=local", "GOWORK=off", "GOPROXY=off", "CGO_ENABLED=0"}
	return cmd
}

// goPlaces lists the go commands to try. sudo resets PATH, so that alone is not enough.
func goPlaces() (tools []string) {
	if root := os.Getenv("GOROOT"); filepath.IsAbs(root) {
		tools = append(tools, filepath.Join(root, "bin/go"))
	}
	if tool, err := exec.LookPath("go"); err == nil {
		tools = append(tools, tool)
	}
	packaged, _ := filepath.Glob("/usr/lib/go-*")
	//lint:ignore SA1019 the toolchain that built this binary is what we want, if it is still there
	built := runtime.GOROOT()
	for _, root := range append([]string{built, "/usr/local/go", "/snap/go/current"}, packaged...) {
		if tool := filepath.Join(root, "bin/go"); filepath.IsAbs(root) && trusted(tool) && !slices.Contains(tools, tool) {
			tools = append(tools, tool)
		}
	}
	return tools
}

// trusted reports whether a file and the directories above it belong to root or to the person who runs
// this program. A place that we only guessed must not make root run another user's code.
func trusted(path string) bool {
	owners := []string{"0", strconv.Itoa(os.Geteuid()), os.Getenv("SUDO_UID")}
	for ; path != "/"; path = filepath.Dir(path) {
		info, err := os.Lstat(path)
		if err != nil || !slices.Contains(owners, fmt.Sprint(info.Sys().(*syscall.Stat_t).Uid)) {
			return false
		}
		if info.Mode()&0o002 != 0 && info.Mode()&(os.ModeSticky|os.ModeSymlink) == 0 { // anyone can write to it
			return false
		}
	}
	return true
}

// findGo returns the first tool that is new enough.
func findGo(ctx context.Context, tools []string, least string) (string, error) {
	var unfit []string
	for _, tool := range tools {
		out, err := goCommand(ctx, tool, "env", "GOVERSION").Output()
		is, _, _ := strings.Cut(strings.TrimSpace(string(out)), " ")
		switch {
		case err != nil:
			unfit = append(unfit, fmt.Sprintf("%s failed to run (%v)", tool, err))
		case version.Compare(is, least) < 0:
			unfit = append(unfit, tool+" is "+is)
		default:
			return tool, nil
		}
	}
	return "", fmt.Errorf(`compiling the agent requires %s or newer, but %s; to select a Go installation, run: sudo GOROOT="$(go env GOROOT)" lpmos boot-image build`,
		least, cmp.Or(strings.Join(unfit, " and "), "Go was not found in PATH or in /usr/local/go"))
}
