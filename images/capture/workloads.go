package capture

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/images/examine"
)

// process is one that runs on the source.
type process struct {
	pid, uid int
	name     string // the kernel cuts it to 15 bytes
}

const processScript = `grep -ahsE '^(Name|State|Pid|Uid):' /proc/[0-9]*/status || true`

// processStatus does not match a zombie.
var processStatus = lazyregexp.New(`(?m)^Name:\t(.*)\nState:\t[^Z].*\nPid:\t(\d+)\nUid:\t(\d+)`)

func parseProcesses(text string) (processes []process) {
	for _, match := range processStatus.FindAllStringSubmatch(text, -1) {
		p := process{name: match[1]}
		p.pid, _ = strconv.Atoi(match[2]) // the pattern has checked both
		p.uid, _ = strconv.Atoi(match[3])
		processes = append(processes, p)
	}
	return processes
}

// workload is a kind of program whose files are only consistent with each other when it has stopped.
type workload struct {
	kind, advice string
	names        string // of its processes; an engine such as dockerd or libvirtd is none of them
}

var (
	database = &workload{"a database", "stop its service", `postgres postmaster mysqld mysqld-* mariadbd mongod
		redis-server valkey-server keydb-server dragonfly etcd slapd ns-slapd influxd influxdb3 clickhouse* cockroach sqlservr
		ora_pmon_* db2sysc firebird fbserver scylla tikv-server yb-tserver arangod rethinkdb prometheus victoria-metric meilisearch qdrant`}
	container = &workload{"a container", "stop all containers, such as with docker stop, podman stop or incus stop",
		`containerd-shim conmon conmonrs lxc-start systemd-nspawn runsc`}
	virtualMachine = &workload{"a virtual machine", "shut down all virtual machines, such as with virsh shutdown",
		`qemu-system-* qemu-kvm kvm VBoxHeadless VirtualBoxVM vmware-vmx firecracker cloud-hyperviso crosvm`}

	// launchers have to be told apart by their arguments.
	launchers         = strings.Fields("java beam.smp lxd incusd")
	databaseArguments = lazyregexp.New(`org\.(elasticsearch|opensearch)\.bootstrap|org\.apache\.(cassandra\.service|zookeeper\.server)|` +
		`neo4j\.server|kafka\.Kafka|solr\.solr\.home|couchdb|rabbit\x00boot`)
	serviceUnit = lazyregexp.New(`(?m)/system\.slice/(?:.*/)?([^/]+\.service)$`)
)

func workloadOf(name, arguments string) *workload {
	for _, w := range []*workload{database, container, virtualMachine} {
		if slices.ContainsFunc(strings.Fields(w.names), func(glob string) bool { return matchName(glob, name) }) {
			return w
		}
	}
	switch {
	case strings.HasPrefix(arguments, "[lxc monitor]"):
		return container
	case databaseArguments.MatchString(arguments):
		return database
	}
	return nil
}

// detailScript prints the working directory, the control groups and the arguments of a process, unless it has ended.
const detailScript = `set +e; cd /proc/%d || exit 0; readlink cwd; printf '\0'; cat cgroup; printf '\0'; cat cmdline; true`

// checkWorkloads refuses a source on which a database, container or virtual machine is running now. It returns the
// names of the databases that may keep running.
func (c *Capture) checkWorkloads() (personal []string, err error) {
	text, err := c.session.output(processScript)
	if err != nil {
		return nil, err
	}
	problems := map[string]string{} // by name
	for _, p := range parseProcesses(text) {
		if problems[p.name] != "" || (workloadOf(p.name, "") == nil && !slices.Contains(launchers, p.name)) {
			continue
		}
		details, err := c.session.output(fmt.Sprintf(detailScript, p.pid))
		if err != nil {
			return nil, err
		}
		problem, isPersonal := c.machine.describeWorkload(p, details, c.Plan.Selection.Homes)
		if problem != "" {
			problems[p.name] = problem
		} else if isPersonal && !slices.Contains(personal, p.name) {
			personal = append(personal, p.name)
		}
	}
	if len(problems) > 0 {
		return nil, fmt.Errorf("the files of these running programs would be inconsistent on a clone:\n%s",
			strings.Join(slices.Sorted(maps.Values(problems)), "\n"))
	}
	return personal, nil
}

// describeWorkload says what to do about a process, or nothing if it may keep running. details is from detailScript.
func (m *machine) describeWorkload(p process, details string, homes []Home) (problem string, isPersonal bool) {
	fields := strings.SplitN(details, "\x00", 3)
	if len(fields) != 3 {
		return "", false
	}
	dir, groups, arguments := strings.TrimSuffix(fields[0], "\n"), fields[1], fields[2]
	w := workloadOf(p.name, arguments)
	if w == nil {
		return "", false
	}
	if w == database && m.isPersonal(p, dir, homes) {
		return "", true
	}
	advice := w.advice
	if unit := serviceUnit.FindStringSubmatch(groups); w == database && unit != nil {
		advice = "stop it with systemctl stop " + quote(unit[1])
	}
	return fmt.Sprintf("%s (process %d) is %s; %s", p.name, p.pid, w.kind, advice), false
}

// isPersonal reports whether a database is a desktop user's own, such as that of KDE's mail. A server's account can
// look like a person's, but it has its product's name, or works in a data directory outside the homes.
func (m *machine) isPersonal(p process, dir string, homes []Home) bool {
	isPerson := isPersonalUID(p.uid, m.firstUID) // a directory account
	if at := slices.IndexFunc(m.accounts, func(a account) bool { return a.uid == p.uid }); at >= 0 {
		isPerson = m.accounts[at].isPerson && !slices.Contains([]string{"postgres", "mysql", "oracle", "db2inst1"}, m.accounts[at].name)
	}
	isAtHome := slices.ContainsFunc(homes, func(h Home) bool { return examine.Within(dir, string(h.Dir)) })
	return isPerson && (isAtHome || examine.Within(dir, "/home") || dir == "/")
}
