package appliance

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// starters are the packages that may start programs: the user's ssh, the virtual rack, what builds
// or prepares images, the benches, the tests' kit, the generator of the Go client's tests, the control of the service, and doctor, which reads the firewall's rules for whoever calls it.
// A serving node uses none of them: under appliance/host/confine it can start nothing, so its doctor skips
// those checks.
var starters = []string{"agent/plain/userssh", "appliance/lab", "appliance/lab/netns", "appliance/testkit", "appliance/testkit/tier", "appliance/e2e/released/goclient", "appliance/bench/rack", "appliance/bench/raft", "appliance/bench/wan", "appliance/doctor", "appliance/host/systemd/systemctl", "netboot/bench", "images/debian", "images/osimage", "images/prepare", "images/capture", "images/imagetest", "images/bootimage/builder"}

// inImage is the file that starts an image's own shell, in its chroot, with a constant script.
const inImage = "images/prepare/chroot.go"

// overSSH are the two ends of install --ssh. The command line starts the person's ssh with a constant script, and
// the agent on that running Linux starts systemctl with constant words. A booted agent reaches neither.
var overSSH = map[string]string{
	"cmd/lpmos/installcmd/ssh_session.go":        `"ssh"`,
	"cmd/lpmos/installcmd/ssh_login.go":          `"ssh"`, // ssh -G only prints the user's configuration
	"cmd/lpmos/installcmd/ssh_jump.go":           `"ssh"`,
	"cmd/lpmos/machinecmd/machine_ssh_client.go": `"ssh"`, // machine ssh passes on the user's own command
	"cmd/lpmos/labcmd/lab_ssh.go":                `"ssh"`,
	"agent/takeover/linux.go":                    `"systemctl"`,
	"agent/takeover/kexec_tools.go":              `"systemctl"`,
}

// proxyCommand runs the ProxyCommand of the user's own SSH configuration in their shell, as ssh does. It refuses to
// fill in a value with shell syntax, which its own test checks. Only the command line links it.
const proxyCommand = "cmd/lpmos/installcmd/ssh_path.go"

// prepareChild starts lpmos itself, under sudo, for install --prepare. It passes the job on standard input.
const prepareChild = "cmd/lpmos/imagecmd/image_prepare_child.go"

// No input can be executed, because nothing is: node and agent code starts no program, and nothing
// calls a shell of the host, except for proxyCommand.
func TestNothingStartsAShell(t *testing.T) {
	t.Parallel()
	calls := 0
	for pkg, p := range packages(t) {
		for _, name := range slices.Concat(p.GoFiles, p.IgnoredGoFiles) {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			fset := token.NewFileSet()
			file, err := parser.ParseFile(fset, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			source := pkg + "/" + name
			mayStart := slices.Contains(starters, pkg) || overSSH[source] != "" || source == proxyCommand || source == prepareChild
			for _, imported := range file.Imports {
				path, _ := strconv.Unquote(imported.Path.Value)
				if (path == "os/exec" || path == "plugin") && !mayStart {
					t.Errorf("%s/%s imports %s", pkg, name, path)
				}
			}
			ast.Inspect(file, func(n ast.Node) bool {
				call, ok := n.(*ast.CallExpr)
				if !ok {
					return true
				}
				what, ok := call.Fun.(*ast.SelectorExpr)
				if !ok {
					return true
				}
				of, _ := what.X.(*ast.Ident)
				if what.Sel.Name == "Command" && (of == nil || of.Name != "exec") {
					of = ast.NewIdent("userssh") // its function, or the method of its User
				}
				if of == nil {
					return true
				}
				at := pkg + " " + fset.Position(call.Pos()).String()
				switch of.Name + "." + what.Sel.Name {
				case "syscall.ForkExec", "syscall.StartProcess", "unix.Exec":
					t.Errorf("%s: %s.%s", at, of.Name, what.Sel.Name)
				case "os.StartProcess":
					// PID 1 of a machine starts the agent, which is itself.
					if lit, _ := call.Args[0].(*ast.BasicLit); lit == nil || lit.Value != `"/proc/self/exe"` {
						t.Errorf("%s: %s.%s of something else than itself", at, of.Name, what.Sel.Name)
					}
				case "syscall.Exec":
					// A node may re-exec itself with fewer privileges before it listens, and lpmos lab ssh becomes ssh.
					if pkg != "appliance" && pkg != "cmd/lpmos/labcmd" {
						t.Errorf("%s: %s.%s", at, of.Name, what.Sel.Name)
					}
				case "exec.Command", "exec.CommandContext":
					calls++
					program, _ := call.Args[strings.Count(what.Sel.Name, "Context")].(*ast.BasicLit)
					if only := overSSH[pkg+"/"+name]; only != "" && (program == nil || program.Value != only) {
						t.Errorf("%s may start only %s", at, only)
					}
					fallthrough
				case "userssh.Command":
					for _, arg := range call.Args {
						lit, _ := arg.(*ast.BasicLit)
						if lit == nil || lit.Kind != token.STRING {
							continue
						}
						word, _ := strconv.Unquote(lit.Value)
						if pkg+"/"+name == inImage && word == "/bin/sh" {
							continue
						}
						if pkg+"/"+name == proxyCommand && word == "-c" {
							continue
						}
						if pkg == "appliance/testkit/tier" && word == "-c" { // of go test
							continue
						}
						if slices.Contains([]string{"sh", "bash", "dash", "env", "busybox", "-c", "-lc"}, filepath.Base(word)) {
							t.Errorf("%s starts %q", at, word)
						}
					}
				}
				return true
			})
		}
	}
	if calls < 5 {
		t.Errorf("only %d starts of programs were looked at", calls)
	}
}

// Node code links no package that starts programs, except for the command line, which includes the
// rack and image building.
func TestANodeStartsNoProgram(t *testing.T) {
	t.Parallel()
	all := packages(t)
	for _, root := range []string{"appliance", "netboot", "images", "agent", "appliance/agents", "consensus", "ui", "ui/api", "cmd/lpmos-agent"} {
		seen, todo := map[string]bool{}, []string{root}
		for len(todo) > 0 {
			pkg := todo[0]
			todo = todo[1:]
			if seen[pkg] {
				continue
			}
			seen[pkg] = true
			if slices.Contains(starters, pkg) {
				t.Errorf("%s links %s", root, pkg)
			}
			if all[pkg] == nil {
				t.Fatalf("there is no package %s", pkg)
			}
			for _, imported := range all[pkg].Imports {
				if inside, ours := strings.CutPrefix(imported, module+"/"); ours {
					todo = append(todo, inside)
				}
			}
		}
	}
}

// There is no template to inject into: none of the template engines is linked.
func TestNoTemplates(t *testing.T) {
	t.Parallel()
	for pkg, p := range packages(t) {
		for _, never := range []string{"text/template", "html/template"} {
			if slices.Contains(p.Imports, never) {
				t.Errorf("%s imports %s", pkg, never)
			}
		}
	}
}

// An archive is never unpacked into files. images reads the one disk out of it, and
// uses the names in it for messages only, which its own test checks. A boot image is read in place,
// and a spreadsheet in memory. packtool only writes one. images/capture is the exception: it follows no link, which
// TestExtractStaysInsideTheImage checks.
func TestNoArchiveIsUnpacked(t *testing.T) {
	t.Parallel()
	for pkg, p := range packages(t) {
		for _, never := range []string{"archive/tar", "archive/zip"} {
			if slices.Contains(p.Imports, never) && !slices.Contains(starters, pkg) && !slices.Contains([]string{"images", "images/bootimage", "ui/hostlist", "appliance/host/packaging/packtool"}, pkg) {
				t.Errorf("%s imports %s: say here how a name in it is kept from leading out, and test that", pkg, never)
			}
		}
	}
}
