# Adds the settings that cloud-init has left out of the profiles which it wrote for NetworkManager, as keyfiles or as
# ifcfg files. It runs at every boot, so it edits no file twice. It must work in Python 3.6.
import configparser, glob, io, os, shlex, subprocess, yaml

KEYFILES = "/etc/NetworkManager/system-connections/cloud-init-"
IFCFG_FILES = "/etc/sysconfig/network-scripts/ifcfg-"
MARK = "# Completed by LPMOS.\n"
IPV6_ONLY = "# IPv6 only"  # is only in configurations that LPMOS has generated
# cloud-init loses no other setting in ifcfg files.
IFCFG_KEYS = {"ethernet.cloned-mac-address": "MACADDR", "ipv4.route-metric": "IPV4_ROUTE_METRIC",
              "ipv6.route-metric": "IPV6_ROUTE_METRIC"}
# cloud-init ignores router advertisements on a link with a static address, so these replace its values. Without a
# router, NetworkManager would give up the link. So IPv6 waits forever, and a link-local IPv4 address completes the
# activation, which the boot waits for.
FOREVER = "2147483647"
RA_KEYFILE = {"ipv4": {"method": "link-local"},
              "ipv6": {"method": "auto", "may-fail": "true", "addr-gen-mode": "eui64", "ra-timeout": FOREVER}}
RA_IFCFG = {"BOOTPROTO": "autoip", "IPV6_AUTOCONF": "yes", "IPV6_FAILURE_FATAL": "no", "IPV6_ADDR_GEN_MODE": "eui64",
            "IPV6_RA_TIMEOUT": FOREVER}


def route_metric(link, dhcp, default_route):
    """NetworkManager's defaults depend on the kind of interface, so this returns netplan's."""
    if link.get(dhcp):
        return link.get(dhcp + "-overrides", {}).get("route-metric", 100)
    for route in link.get("routes", []):
        if route.get("to") == default_route:
            return route.get("metric", 0)
    return None


def settings_of(link, has_metrics):
    """Returns what the link's profile must have, by NetworkManager's property names."""
    settings = {"ethernet.mtu": link.get("mtu")}
    if isinstance(link.get("macaddress"), str):  # YAML reads some unquoted MACs as numbers
        settings["ethernet.cloned-mac-address"] = link["macaddress"]
    parameters = link.get("parameters", {})
    settings["bond.xmit_hash_policy"] = parameters.get("transmit-hash-policy")
    if parameters.get("mode") == "802.3ad":  # NetworkManager refuses a rate in other modes
        settings["bond.lacp_rate"] = parameters.get("lacp-rate")
    # Without a method, NetworkManager takes a lease.
    has_address = link.get("addresses") or link.get("dhcp4") or link.get("dhcp6")
    if not link["is_port"] and (not has_address or link.get("dhcp4") is False):
        settings.update({"ipv4.method": "disabled"})
    if not link["is_port"] and not has_address and not link.get("accept-ra"):
        settings["ipv6.method"] = "disabled" if link["has_vlans"] else "ignore"
    if has_metrics:
        settings["ipv4.route-metric"] = route_metric(link, "dhcp4", "0.0.0.0/0")
        settings["ipv6.route-metric"] = route_metric(link, "dhcp6", "::/0")
    return {name: str(value) for name, value in settings.items() if value is not None}


def read_keyfile(text):
    profile = configparser.ConfigParser(interpolation=None)
    profile.optionxform = str
    profile.read_string(text)
    return profile


def write_keyfile(old_text, profile):
    out = io.StringIO()
    profile.write(out, space_around_delimiters=False)
    return old_text.splitlines(True)[0] + out.getvalue()


def with_advertisements(text, is_keyfile):
    """Returns the profile of a link with only a static IPv6 address, changed to accept router advertisements."""
    if is_keyfile:
        profile = read_keyfile(text)
        profile.read_dict(RA_KEYFILE)
        return write_keyfile(text, profile)
    kept = [line for line in text.splitlines(True) if line.partition("=")[0] not in RA_IFCFG]
    return "".join(kept + [key + "=" + value + "\n" for key, value in RA_IFCFG.items()])


def complete_keyfile(text, settings, has_ports):
    """Returns the new text, or None if nothing is missing."""
    profile = read_keyfile(text)
    missing = {name: value for name, value in settings.items() if not profile.has_option(*name.split("."))}
    if not missing:
        return None
    if has_ports:  # so that they rejoin when the profile is activated again
        missing["connection.autoconnect-slaves"] = "1"
    for name, value in missing.items():
        section, key = name.split(".")
        profile.read_dict({section: {key: value}})
    return write_keyfile(text, profile)


def complete_ifcfg(text, settings, has_ports):
    """Returns the new text, or None if nothing is missing."""
    keys = {IFCFG_KEYS[name]: value for name, value in settings.items() if name in IFCFG_KEYS}
    if settings.get("ipv6.method") == "disabled":
        keys["IPV6_DISABLED"] = "yes"
    missing = {key: value for key, value in keys.items() if "\n" + key + "=" not in text}
    if not missing:
        return None
    if has_ports:
        missing["AUTOCONNECT_SLAVES"] = "yes"
    return text + "".join(key + "=" + shlex.quote(value) + "\n" for key, value in missing.items())


def without_absent_device(text, name):
    """If a NIC appears late, cloud-init takes its ID for the device name. HWADDR alone matches it under any name."""
    if "\nHWADDR=" not in text or os.path.exists("/sys/class/net/" + name):
        return text
    return text.replace("\nDEVICE=" + name + "\n", "\n")


def links_of(config):
    """Returns the links of a version 2 configuration by ID, each after those that it is usually built on."""
    config = config.get("network", config)
    links = {}
    for kind in "ethernets", "bonds", "vlans", "bridges":
        links.update({str(name): dict(link) for name, link in (config.get(kind) or {}).items() if isinstance(link, dict)})
    for name, link in links.items():
        link["is_port"] = any(name in other.get("interfaces", []) for other in links.values())
        link["has_vlans"] = any(name == other.get("link") for other in links.values())
    return links


def profile_of(name, link):
    """Returns the path and text of the link's profile. An old cloud-init names a NIC's file after the device."""
    mac = str(link.get("match", {}).get("macaddress")).lower()
    named = [path for path in (KEYFILES + name + ".nmconnection", IFCFG_FILES + name) if os.path.exists(path)]
    for path in named or glob.glob(KEYFILES + "*.nmconnection") + glob.glob(IFCFG_FILES + "*"):
        with open(path, encoding="utf-8", errors="replace") as f:
            text = f.read()
        matches_mac = {"mac-address=" + mac, "hwaddr=" + mac} & set(text.lower().splitlines())
        if "by cloud-init" in text.partition("\n")[0] and (named or matches_mac):
            return path, text
    return None, None


def nmcli(*args):
    """NetworkManager continues an activation after the timeout, for example while a NIC has no link."""
    return subprocess.call(["timeout", "45", "nmcli", *args]) == 0


def repair(network_config):
    stale = {}  # the profiles to activate again, by link
    for name, link in links_of(yaml.safe_load(network_config) or {}).items():
        path, text = profile_of(name, link)
        if not path or MARK in text:
            continue
        complete = complete_keyfile if path.startswith(KEYFILES) else complete_ifcfg
        completed = complete(text, settings_of(link, "metric:" in network_config), "interfaces" in link)
        completed = without_absent_device(completed or text, name)
        if link.get("accept-ra") and link.get("addresses") and link.get("dhcp4") is False and IPV6_ONLY in network_config:
            completed = with_advertisements(completed, path.startswith(KEYFILES))
        with open(path, "w", encoding="utf-8") as f:
            f.write(completed + MARK)
        if completed != text or link.get("link") in stale:  # a VLAN goes down with its parent
            stale[name] = path
    # Where cloud-init runs before NetworkManager has started, loading fails, and nothing needs to be activated.
    if stale and nmcli("connection", "load", *stale.values()):
        for path in stale.values():
            nmcli("connection", "up", "filename", path)
