"""Gives each user data of a JSON list on stdin to cloud-init's own code, and prints what was lost.

Usage: consume.py consume|jinja DIRECTORY
It only writes files below DIRECTORY. It looks for no datasource, fetches nothing and runs no script.
"""
import base64
import glob
import json
import logging
import sys
import tempfile
from types import SimpleNamespace
from unittest import mock

import jinja2
import yaml
from cloudinit import handlers, helpers, stages, subp, user_data, util
from cloudinit.config import cc_write_files
from cloudinit.distros import ug_util
from cloudinit.sources.DataSourceNoCloud import DataSourceNoCloud

META_DATA = {
    "instance-id": "task-1", "local-hostname": "web-1", "hostname": "web-1", "public-keys": ["ssh-ed25519 AAAA"],
    "lpmos": {"name": "web-1", "serial": "S1", "mac": "52:54:00:aa:00:01", "address": "192.0.2.5",
              "labels": {"rack": "r1", "rack-unit": "7"}},
}
problems = []


class Recorder(logging.Handler):
    def emit(self, record):
        problems.append(record.getMessage())


def run_handlers(source, data):
    registry = helpers.ContentHandlers()
    modules = stages.Init._default_handlers(SimpleNamespace(paths=source.paths, datasource=source))
    for module in modules:
        registry.register(module)
        handlers.call_begin(module, None, "once-per-instance")
    source.userdata_raw = data
    state = {"handlers": registry, "data": None, "frequency": "once-per-instance", "excluded": []}
    handlers.walk(source.get_userdata(), handlers.walker_callback, state)
    for module in modules:
        handlers.call_end(module, None, "once-per-instance")


def run_modules(config):
    """Returns the commands and files that the config results in."""
    result = ""
    for key in ("bootcmd", "runcmd"):
        if config.get(key):
            result += util.shellify(config[key])
    with mock.patch.object(util, "write_file") as write, mock.patch.object(util, "chownbyname"):
        cc_write_files.write_files("write_files", config.get("write_files"), "root:root")
    for call in write.call_args_list:
        result += "%s %o %s\n" % (call.args[0], call.kwargs["mode"], util.encode_text(call.args[1]).decode())
    return result


def consume(data):
    folder = tempfile.mkdtemp(dir=sys.argv[2])
    source = DataSourceNoCloud({}, None, helpers.Paths({"cloud_dir": folder, "run_dir": folder}))
    source.paths.datasource, source.metadata, source.seed = source, META_DATA, "/dev/seed"
    source._network_config = {"version": 2, "ethernets": {"lpmos": {"dhcp4": True}}}
    assert source.persist_instance_data(write_cache=False)
    problems.clear()
    users, result = {}, ""
    try:
        run_handlers(source, data)
        config = yaml.safe_load(util.load_file(source.paths.get_ipath("cloud_config"))) or {}
        users, _ = ug_util.normalize_users_groups(config, SimpleNamespace(get_default_user=dict))
        result = run_modules(config) + json.dumps([users, source.network_config], default=str)
        for script in glob.glob(source.paths.get_ipath_cur("scripts") + "/*"):
            result += util.load_file(script)
    except Exception as error:
        problems.append(repr(error))
    return {"Problems": list(problems), "Users": sorted(users), "Result": result}


def jinja(data):
    try:
        jinja2.Environment(trim_blocks=True, extensions=["jinja2.ext.do"]).parse(data.decode())
    except jinja2.TemplateSyntaxError as error:
        return {"Problems": [str(error)]}
    return {}


logging.getLogger().addHandler(Recorder(logging.WARNING))
subp.subp = mock.Mock(return_value=("", ""))
user_data.UserDataProcessor._do_include = mock.Mock()
ask = {"consume": consume, "jinja": jinja}[sys.argv[1]]
json.dump([ask(base64.b64decode(text)) for text in json.load(sys.stdin)], sys.stdout)
