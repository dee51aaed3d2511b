# Reports the first boot to LPMOS: the SSH host keys at once, and cloud-init's result at the end.
import fcntl, glob, json, os, re, shutil, signal, socket, subprocess, sys, time
try:
    from urllib.parse import urlencode
    from urllib.request import ProxyHandler, build_opener
except ImportError:  # Python 2
    from urllib import urlencode
    from urllib2 import ProxyHandler, build_opener

RUN = "/run/cloud-init/" if os.path.isdir("/run/cloud-init") else "/var/run/cloud-init/"
SYSTEMD = os.path.isdir("/run/systemd/system")
MODULE = r"([A-Za-z0-9_.-]{1,%d})" % MAX_NAME
TICK = 1  # seconds
# cloud-init 23.4 warns of the directory that holds this reporter's own vendor script.
OWN_WARNING = r"skipping \S+/scripts/vendor as "
# Failures that cloud-init logs only as warnings, by module. A part that it has discarded has no module.
LOGGED_FAILURES = {
    # With package_reboot_if_required, the module reboots before it raises its errors.
    "package_update_upgrade_install": r"Package up\w+ failed|Fail[\w ]+ to install packages:",
    "disk_setup": r"Failed during filesystem operation|Failed partitioning operation|Cannot create fstype"
                  r"|Invalid (disk|file system) definition|Path \S+ does not exist or is not a block device",
    "mounts": r"failed to setup swap",
    # cloud-init calls a part empty both after a YAML error and if it has only comments, which is harmless.
    "": r"Failed at merging in cloud config part (?!.*: empty cloud config$)"
        r"|Failed loading yaml blob[\s\S]*^Failed at merging in cloud config part"
        r"|Ignoring jinja template|Failed calling handler|Unhandled non-multipart"
        r"|Boothooks script \S+/(?!lpmos-)[^/\s]+ execution error",
}
signals = []

def read(path):
    try:
        with open(path, "rb") as f:
            return f.read().decode("ascii", "ignore")
    except EnvironmentError:
        return ""

def append(path, text):
    try:
        with open(path, "a") as f:
            f.write(text)
    except EnvironmentError:
        pass  # a full disk must not stop the report

def load(name):
    try:
        return json.loads(read(RUN + name))["v1"]
    except ValueError:
        return {}

def stages():
    return [s for s in load("status.json").values() if isinstance(s, dict)]

def post(suffix, fields):
    """Returns True if a node took the report, or if no node expects it."""
    form = [("instance_id", INSTANCE), ("hostname", socket.gethostname())] + fields
    for kind in "ed25519", "ecdsa", "rsa":
        form.append(("pub_key_" + kind, read("/etc/ssh/ssh_host_%s_key.pub" % kind)))
    not_found = 0
    for url in URLS:
        try:
            build_opener(ProxyHandler({})).open(url + suffix, urlencode(form).encode(), 5)
            return True
        except Exception as e:
            not_found += getattr(e, "code", 0) == 404
    return not_found == len(URLS)

def queued_units():
    """Returns None if systemd cannot tell."""
    if not SYSTEMD:
        return None
    try:
        return subprocess.check_output(["systemctl", "list-jobs", "--full", "--no-legend"]).decode()
    except Exception:
        return None

def will_reboot(units):
    if re.search(r"(reboot|kexec)\.target", units or ""):
        return True
    scheduled = re.search(r"(?s)USEC=(\d+).*MODE=reboot", read("/run/systemd/shutdown/scheduled"))
    return scheduled and int(scheduled.group(1)) / 1e6 < time.time() + 300

def is_running():
    # power_state leaves a process behind, which reboots after the result is written.
    pattern = r"/cloud-init\0(--all-stages|modules)\0"
    return any(re.search(pattern, read(path)) for path in glob.glob("/proc/[0-9]*/cmdline"))

def has_ended():
    units = queued_units()
    if will_reboot(units) or "cloud-final" in (units or ""):
        return False
    # Only systemd can tell that cloud-init was killed, or disabled before a reboot.
    return (units is not None or load("result.json")) and not is_running()

def has_own_host_keys():
    # Until the init stage ends, the keys are those of the image.
    status = load("status.json")
    if not status or str(status.get("stage")).startswith("modules"):
        return True
    return status.get("modules-config", {}).get("start")

def record_failures():
    # cloud-init deletes its status at every boot.
    failed = read(DIR + "/failed").split()
    for stage in stages() + [load("result.json")]:
        for error in stage.get("errors", []):
            module = re.match(r"\(u?'%s', \w+\(" % MODULE, error)
            if module and module.group(1) not in failed:
                failed.append(module.group(1))
                append(DIR + "/failed", module.group(1) + "\n")
    return failed

def read_log():
    """Only the log covers a stage that a reboot interrupted, and warnings before cloud-init 23.4."""
    log = read("/var/log/cloud-init.log").partition(INSTANCE)[2]
    warnings = re.findall(r"(?m)^\S+ \S+ - \S+\[WARNING\]: (?!Rebooting after|Deprecated|DEPRECAT)(.*)", log)
    text = "\n".join(warnings)
    failed = re.findall(r"(?m)^Running module %s \(.*failed$" % MODULE, text)
    failed += [name for name, pattern in LOGGED_FAILURES.items() if re.search("(?m)^(%s)" % pattern, text)]
    return failed, warnings

def result():
    failed, warnings = read_log()
    failed = sorted({name.replace("-", "_") for name in failed + record_failures()})
    crashed = load("result.json").get("errors") or load("status.json").get("stage")
    if failed or (crashed and not signals):
        return [("result", "failed")] + [("failed", name) for name in failed if name][:MAX_MODULES]
    for stage in stages():
        warnings += stage.get("recoverable_errors", {}).get("WARNING", [])
    warned = any(not re.match(OWN_WARNING, text) for text in warnings)
    return [("result", "warnings" if warned else "ok")]

def uninstall():
    append(DONE, "")
    for path in glob.glob("/etc/systemd/system/*.wants/" + UNIT) + glob.glob("/etc/systemd/system/" + UNIT):
        os.remove(path)
    shutil.rmtree(DIR, True)
    sys.exit()

def stop():
    # The next boot continues, but after a power-off there may be none.
    record_failures()
    if re.search(r"(poweroff|halt)\.target", queued_units() or "") and post("", result()):
        uninstall()
    sys.exit()

def pause(ticks):
    for _ in range(ticks):
        time.sleep(TICK)
        if signals:
            stop()

def main():
    signal.signal(signal.SIGHUP, signal.SIG_IGN)
    signal.signal(signal.SIGTERM, lambda *_: signals.append(1))
    try:
        fcntl.flock(os.open(DIR, os.O_RDONLY), fcntl.LOCK_EX | fcntl.LOCK_NB)
    except EnvironmentError:
        return  # already running
    started = False
    ended = 0
    while ended < 2:  # a requested reboot takes a moment to show
        if not started and has_own_host_keys():
            started = post(STARTED, [])
            pause(0 if started else 4)
        pause(1)
        record_failures()
        ended = ended + 1 if has_ended() else 0
    fields = result()
    for ticks in [5] * 200 + [60] * 1440:
        if post("", fields):
            break
        pause(ticks)
    uninstall()

main()
