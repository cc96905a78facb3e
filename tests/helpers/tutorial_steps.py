# SPDX-License-Identifier: Apache-2.0
"""Follows deploy/docs/tutorial.md, for slow_tutorial.py in a lab and for the case "tutorial" of tests/machine."""
import contextlib
import dataclasses
import functools
import http.server
import pathlib
import re
import shlex
import threading
import time

from helpers.inside import Netns
from helpers.manual import PLACEHOLDER, QUERY, match, parse
from helpers.own_names import TOP

BY_OUTPUT = ("curl -s ", "swarm status")  # their output decides, not their exit status


def sections():
    """Returns the steps of each section, by the number in its heading."""
    text = pathlib.Path(TOP, "deploy/docs/tutorial.md").read_text()
    starts = {number: int(heading[1]) for number, line in enumerate(text.splitlines(), 1)
              if (heading := re.match(r"## (\d+)\. ", line))}
    steps = {section: [] for section in starts.values()}
    for step in parse(text):
        assert step.host == "client", f"line {step.line}"
        steps[starts[max(line for line in starts if line < step.line)]].append(step)
    return steps


def substitute(step, substitutes):
    """Returns the step with these texts replaced in its command and its lines."""
    def adapt(text):
        for old, new in substitutes.items():
            text = text.replace(old, new)
        return text

    return dataclasses.replace(step, text=adapt(step.text), lines=[adapt(line) for line in step.lines])


class Reader:
    """client(script) runs a script on the reader's computer and returns its output. values: of the placeholders."""

    def __init__(self, client, values, query_seconds=120):
        self.client, self.values, self.query_seconds = client, values, query_seconds

    def follow(self, step):
        if step.action == "write":
            content = shlex.quote("\n".join(step.lines))
            self.client(f'mkdir -p $(dirname {step.text}); printf "%s\\n" {content} >{step.text}')
            return
        command = PLACEHOLDER.sub(lambda name: self.values[name[1]], step.text)
        is_query = QUERY.match(command) and " -d " not in command
        deadline = time.monotonic() + (self.query_seconds if is_query else 0)
        while True:
            began = time.monotonic()
            output = self.client(command + " || true" * command.startswith(BY_OUTPUT))
            found = match(step.lines, output, self.values) if step.lines else {}
            if found is not None or time.monotonic() >= deadline:
                break
            time.sleep(min(max(1, 2 * (time.monotonic() - began)), 5))  # the query competes with what it waits for
        print(f"{time.strftime('%X')} $ {command}\n{output}", flush=True)
        assert found is not None, "\n".join([f"line {step.line} shows:", *step.lines])
        self.values.update(found)


class Handler(http.server.SimpleHTTPRequestHandler):
    def do_POST(self):
        self.server.alerts.append(self.rfile.read(int(self.headers["Content-Length"])))
        self.send_response(204)
        self.end_headers()


@contextlib.contextmanager
def web_server(namespace, address, port, directory):
    """Serves the release in a directory, and receives the alerts."""
    with Netns(name=namespace):
        server = http.server.ThreadingHTTPServer((address, port), functools.partial(Handler, directory=directory))
    server.url, server.alerts = f"http://{address}:{port}", []
    threading.Thread(target=server.serve_forever, daemon=True).start()
    try:
        yield server
    finally:
        server.shutdown()
        server.server_close()
