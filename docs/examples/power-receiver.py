#!/usr/bin/env python3
"""Switches machines for LPMOS by running commands. docs/power.md#machines-without-a-bmc explains it.

usage: power-receiver.py CONFIG.json
"""

import base64
import hmac
import json
import re
import ssl
import subprocess
import sys
import tempfile
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

ACTIONS = ("on", "shutdown", "off", "netboot", "light_on", "light_off")
MAX_AGE = 300  # seconds by which a request's time may differ from ours
MAX_BODY = 65536
PATIENCE = 20  # seconds for a command; LPMOS waits 45 for an answer


class Refusal(Exception):
    """A request that is not carried out: its HTTP status, and why."""


class Failure(Exception):
    """A command that has failed."""


def run(command, machine):
    """Returns a command's output. Its words come from the configuration alone, and no shell reads them."""
    words = [word.format_map(machine) for word in command]
    # A pipe would stay open while a command goes on in the background.
    with tempfile.TemporaryFile("w+", errors="replace") as output:
        try:
            subprocess.run(words, stdin=subprocess.DEVNULL, stdout=output, timeout=PATIENCE, check=True)
        except (OSError, subprocess.SubprocessError) as error:
            print(error, file=sys.stderr)  # only here, since every user of LPMOS can read a message
            raise Failure("its command has failed") from error
        output.seek(0)
        return output.read().strip()


class Receiver:
    def __init__(self, config):
        self.config = config
        with open(config["secret_file"], "rb") as file:
            secret = file.read().strip()
        self.key = base64.b64decode(secret[6:]) if secret.startswith(b"whsec_") else secret
        if len(self.key) < 16:
            sys.exit("the secret is shorter than 16 bytes; make one with: openssl rand -hex 32")
        self.started = int(time.time())
        self.lock = threading.Lock()
        self.seen = {}  # the times of requests, by id
        self.cut = {}  # when a machine's power was cut, by path

    def sign(self, message_id, timestamp, body):
        digest = hmac.digest(self.key, f"{message_id}.{timestamp}.".encode() + body, "sha256")
        return "v1," + base64.b64encode(digest).decode()

    def verify(self, message_id, timestamp, signatures, body):
        want = self.sign(message_id, timestamp, body).encode()
        if not any(hmac.compare_digest(want, one.encode()) for one in signatures.split()):
            raise Refusal(401, "the signature is wrong")
        sent, now = int(timestamp), time.time()
        if abs(now - sent) > MAX_AGE:
            raise Refusal(400, "the request is too old, or one of the clocks is wrong")
        if sent < self.started:  # the ids of an earlier run are forgotten
            raise Refusal(503, "the request is older than this receiver")
        with self.lock:
            self.seen = {old: at for old, at in self.seen.items() if now - at <= MAX_AGE}
            if message_id in self.seen:
                raise Refusal(400, "the request has been seen before")
            self.seen[message_id] = sent

    def answer(self, request):
        path, action = request["path"], request["action"]  # not the URL's path, which is not signed
        machine = self.config["machines"].get(path)
        if machine is None:
            raise Refusal(404, "no machine is set up for this path")
        kind = self.config["kinds"][machine["kind"]]
        if action == "status":
            return self.status(kind, machine)
        if action not in ACTIONS or action not in kind:
            return {"result": "unsupported"}
        if action == "on" and time.time() < self.cut.get(path, 0) + kind.get("rest", 0):
            return {"result": "busy", "message": "the power was cut a moment ago"}
        run(kind[action], machine)
        if action == "off":
            self.cut[path] = time.time()
        return {"result": "ok"}

    def status(self, kind, machine):
        output = run(kind["status"], machine)
        answer = {"result": "ok", "unsupported": [action for action in ACTIONS if action not in kind]}
        if re.search(kind["is_off"], output):
            answer["power"] = "off"
        elif re.search(kind["is_on"], output):
            answer["power"] = "on"
        else:
            raise Failure("the status command shows neither on nor off")
        # Ids are read from the machine. Repeating those of the request would prove nothing.
        for name in ("uuid", "serial", "model"):
            if name in kind:
                answer[name] = run(kind[name], machine)
        if "macs" in kind:
            answer["macs"] = re.findall(r"\b(?:[0-9a-f]{2}:){5}[0-9a-f]{2}\b", run(kind["macs"], machine).lower())
        return answer


class Handler(BaseHTTPRequestHandler):
    timeout = 10  # for a client that stalls

    def do_POST(self):
        receiver = self.server.receiver
        message_id, timestamp = self.headers.get("webhook-id", ""), self.headers.get("webhook-timestamp", "")
        try:
            length = int(self.headers.get("content-length", ""))
            if not 0 <= length <= MAX_BODY:
                raise Refusal(413, "the request is too large")
            body = self.rfile.read(length)
            receiver.verify(message_id, timestamp, self.headers.get("webhook-signature", ""), body)
            status, answer = 200, receiver.answer(json.loads(body))
        except Failure as failure:
            status, answer = 200, {"result": "failed", "message": str(failure)}
        except Refusal as refusal:
            status, answer = refusal.args[0], {"message": refusal.args[1]}
        except (ValueError, KeyError, TypeError) as error:
            print(repr(error), file=sys.stderr)
            status, answer = 400, {"message": "the request or the receiver's configuration is not valid"}

        body = json.dumps(answer).encode()
        self.send_response(status)
        self.send_header("content-type", "application/json")
        self.send_header("content-length", str(len(body)))
        if status == 200:  # nothing is signed for a stranger
            self.send_header("webhook-signature", receiver.sign(message_id + "_answer", timestamp, body))
        self.end_headers()
        self.wfile.write(body)


class Server(ThreadingHTTPServer):
    request_queue_size = 128  # a whole rack may be switched at once

    def handle_error(self, request, client_address):
        print(client_address[0], repr(sys.exc_info()[1]), file=sys.stderr)


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    with open(sys.argv[1], encoding="utf-8") as file:
        config = json.load(file)
    receiver = Receiver(config)
    server = Server((config["address"], config["port"]), Handler)
    server.receiver = receiver
    if "certificate" in config:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(config["certificate"], config["key"])
        server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    print("listening on port", server.server_address[1], flush=True)
    server.serve_forever()


if __name__ == "__main__":
    main()
