"""Says what PyYAML and netplan make of files: judge.py yaml, or judge.py netplan EMPTY_DIRECTORY.

Reads a JSON list of texts, and writes a list of {"refusal": why or "", "read": what was read}.
netplan has to be asked in a mount namespace of its own: unshare -rm.
"""

import json
import os
import shutil
import subprocess
import sys

import yaml

GENERATOR = "/usr/libexec/netplan/generate"


def plain(value):
    """Leaves the structure, the texts and the whole numbers, in the form that the Go side writes."""
    if isinstance(value, dict):
        return {plain_key(k): plain(v) for k, v in value.items()}
    if isinstance(value, list):
        return [plain(v) for v in value]
    if isinstance(value, str):
        return value
    if value is None or isinstance(value, int):
        return json.dumps(value)
    return "?"


def plain_key(key):
    return str(key) if plain(key) == "?" else plain(key)


def ask_yaml(text):
    return {"refusal": "", "read": plain(yaml.safe_load(text))}


def hide_host(scratch):
    """Takes systemctl and udevadm away from netplan, and gives it the ovs-vsctl that it only looks for."""
    if os.readlink("/proc/self/ns/mnt") == os.environ["HOST_MOUNTS"]:
        sys.exit("this needs a mount namespace of its own")
    tools = os.path.join(scratch, "bin")
    os.mkdir(tools)
    shutil.copy("/usr/bin/true", os.path.join(tools, "ovs-vsctl"))
    shutil.copy("/usr/bin/systemd-escape", tools)
    subprocess.run(["mount", "-t", "tmpfs", "none", "/run"], check=True)
    subprocess.run(["mount", "--bind", tools, "/usr/bin"], check=True)


def ask_netplan(text):
    """cloud-init reads the file, takes off an outer network key, and writes version 2 out again."""
    config = yaml.safe_load(text)
    if isinstance(config, dict) and "network" in config:
        config = config["network"]
    if config is None:
        return {"refusal": ""}
    if config["version"] != 2:
        return {"refusal": "cloud-init hands only version 2 to netplan"}
    root = "/run/judged"
    shutil.rmtree(root, ignore_errors=True)
    os.makedirs(root + "/etc/netplan")
    with open(root + "/etc/netplan/50-cloud-init.yaml", "w", opener=lambda p, f: os.open(p, f, 0o600)) as out:
        yaml.safe_dump({"network": config}, out, default_flow_style=False)
    return generate(root)


def generate(root):
    done = subprocess.run([GENERATOR, "--root-dir", root], capture_output=True, text=True, errors="replace", check=False)
    return {"refusal": f"status {done.returncode}: {done.stderr}" if done.returncode else ""}


def main():
    ask = ask_yaml
    if sys.argv[1] == "netplan":
        if not os.path.exists(GENERATOR):
            sys.exit("netplan.io is not installed: run the test with .ci/in-root")
        hide_host(sys.argv[2])
        ask = ask_netplan
    answers = []
    for text in json.load(sys.stdin):
        try:
            answers.append(ask(text))
        except (yaml.YAMLError, ValueError, KeyError, TypeError, AttributeError, IndexError) as error:
            answers.append({"refusal": repr(error)})
    json.dump(answers, sys.stdout)


main()
