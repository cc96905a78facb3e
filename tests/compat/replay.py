# SPDX-License-Identifier: Apache-2.0
"""Replays recorded requests and compares the responses with those of dockerd.

A file in fixtures/ has one JSON object per line, each describing a step. IDs, times and addresses were replaced
with placeholders when it was recorded; see plain(). The keys are:

  of         starts a new test case with this name
  ask, body  the request. "{last}" and "{version}" stand for the ID and version in the previous response, and
             "{token}" for a join token with a wrong secret
  files      sent as a tar archive instead of "body"
  text       sent verbatim instead of "body"
  says       input to write to the stream
  node       the node to use (default: 1)
  status     dockerd's status code
  answer     dockerd's response body
  terminal   "answer" lists strings that the terminal output must contain
  lines      the number of lines to read from an endless stream
  soon       retry the request until it gives the expected result
  but        known differences from dockerd, with their reasons. In the first line, it applies to all steps
  left       in the first line: the recordings that were left out
  docker     a CLI command to run between two requests
  joins, promotes, kills, starts
             a node to join to the swarm, promote, kill or start
  runs       a service to wait for"""
import io
import itertools
import json
import os
import re
import struct
import tarfile
import time

from helpers.lab import UnixHTTP, wait_for

HERE = os.path.dirname(os.path.abspath(__file__))
IMAGES = {"busybox": ('CMD ["sh"]',),
          "web:1": ('CMD ["httpd","-f","-v","-p","80","-h","/www"]', "ENV VERSION=1", "EXPOSE 80")}
WORDS = ((r"\b([A-Z2-7]{4}:){11}[A-Z2-7]{4}\b", "<id>"),
         (r"SWMTKN-1-[0-9a-z-]+", "<token>"), (r" \((healthy|health: starting)\)", ""),
         (r"\b(sha256:)?[0-9a-f]{12,64}\b", "<id>"), (r"\b[0-9a-z]{25}\b", "<id>"),
         (r"(?!0001)\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-][\d:]+)", "<time>"), (r"\b\d+(\.\d+){3}\b", "<address>"),
         (r"\b([0-9a-f]{2}:){5}[0-9a-f]{2}\b", "<mac>"), (r"/[^ \"]*/(containers|volumes|overlay2)/", "<data>/"),
         (r"\b(Up|Exited \(\d+\)) .*? ?(second|minute)s?( ago)?", r"\1 <time>"))
EXACT = re.compile(r"Code$|Spec\.|ServiceStatus")
OF_THE_HOST = (".OperatingSystem", ".OSVersion")  # these depend on the system that runs the test


def plain(value):
    """Replaces values that differ between runs with placeholders."""
    if isinstance(value, str):
        for pattern, word in WORDS:
            value = re.sub(pattern, word, value)
        return value
    if isinstance(value, dict):
        return {plain(k): plain(v) for k, v in value.items()}
    return [plain(v) for v in value] if isinstance(value, list) else value


def cases(name):
    with open(f"{HERE}/fixtures/{name}") as f:
        but, *steps = map(json.loads, f)
    found = {}
    for step in steps:
        found.setdefault(step.get("of") or list(found)[-1], []).append(step)
    return but["but"], found


def play_up_to(lab, all_cases, case, play):
    """A case needs the state that the cases before it left. Play those that this lab has not seen, then the case.
    Returns what play(lab, steps) found wrong with the case."""
    results = vars(lab).setdefault("played_cases", {})
    for name in itertools.takewhile(lambda name: case not in results, all_cases):
        if name not in results:
            results[name] = ["the case raised an exception"]
            results[name] = play(lab, all_cases[name])
    return results[case]


def tar_of(files):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name, text in files.items():
            info = tarfile.TarInfo(name)
            info.size = len(text)
            tar.addfile(info, io.BytesIO(text.encode()))
    return out.getvalue()


def token_of(lab):
    return lab.api("GET", "/swarm")["JoinTokens"]["Worker"]


def arrange(lab, step):
    """Performs a step that is not a request. Returns False if the step is a request."""
    if "docker" in step:
        lab.docker(*step["docker"], stdin=step.get("says"), node=step.get("node", 1))
    elif "joins" in step:
        lab.api("POST", "/swarm/new-identity", node=step["joins"])  # dockerd keeps the former node of a machine
        lab.docker("swarm", "join", "--token", token_of(lab), lab.ip(1), node=step["joins"])
    elif "promotes" in step:
        lab.docker("node", "promote", lab.api("GET", "/info", node=step["promotes"])["Swarm"]["NodeID"])
        wait_for("two managers", lambda: json.dumps(lab.nodes()).count('"reachable"') == 2)
    elif "kills" in step:
        lab.run("kill", step["kills"], "all")
    elif "starts" in step:
        lab.run("start", step["starts"])
    elif "runs" in step:
        lab.wait_running(step["runs"], 1)
    return "ask" not in step


class Call:
    """One request. The constructor reads the response headers, and read() reads the body or stream."""

    def __init__(self, lab, step):
        method, path = step["ask"].split(" ")
        for name, value in (("last", lab.last), ("version", lab.version), ("began", lab.began),
                            ("now", int(time.time()) + 1)):
            path = path.replace("{%s}" % name, str(value))
        headers = {"Content-Type": "application/x-tar" if "files" in step else step.get("type", "application/json")}
        body = json.dumps(step["body"]) if "body" in step else step.get("text")
        if step["status"] == 101:
            headers.update({"Connection": "Upgrade", "Upgrade": "tcp"})
        if "{token}" in (body or ""):
            body = body.replace("{token}", token_of(lab)[:-25] + 25 * "0")
        self.step = step
        self.connection = UnixHTTP(lab.sock(step.get("node", 1)), 20)
        self.connection.connect()
        self.sock = self.connection.sock
        path = step.get("prefix", "/v1.41") + path
        self.connection.request(method, path, tar_of(step["files"]) if "files" in step else body, headers)
        self.response = self.connection.getresponse()
        self.status = self.response.status

    def read(self, says=None):
        if "lines" in self.step:
            lines = [json.loads(self.response.readline()) for _ in range(self.step["lines"])]
            self.connection.close()
            return lines
        if self.status == 101:
            if says:
                self.sock.sendall(says.encode())
            self.sock.shutdown(1)
            data = self.response.fp.read()
        else:
            data = self.response.read()
        kind = self.response.headers.get("Content-Type") or ""
        self.connection.close()
        self.sock.close()
        if "terminal" in self.step:
            return [text for text in self.step["answer"] if text in data.decode()]
        if self.status == 101 or data[1:4] == b"\0\0\0" and "tar" not in kind:
            return frames(data)
        if "tar" in kind or "octet-stream" in kind:
            with tarfile.open(fileobj=io.BytesIO(data)) as tar:
                return {"files": tar.getnames()}
        if not data or "json" not in kind:
            return data.decode() or None
        values = [json.loads(line) for line in data.splitlines() if line.strip()]
        return values[0] if len(values) == 1 else values


def frames(data):
    """Demultiplexes a stream into the text of stdout and stderr."""
    out = {}
    while data:
        kind, length = struct.unpack(">BxxxL", data[:8])
        name = ("stdin", "stdout", "stderr")[kind]
        out[name] = out.get(name, "") + data[8:8 + length].decode()
        data = data[8 + length:]
    return out


def name_of(value):
    if not isinstance(value, dict):
        return None
    if "Action" in value:  # an event
        return f"{value['Type']} {value['Action']} {value['Actor']['Attributes'].get('name')}"
    names = (value.get("Name"), value.get("Names"), value.get("Destination"))  # Destination identifies a mount
    return next((str(n) for n in names if n), None)


def joined(answer):
    """Concatenates the "stream" messages of a build, because dockerd splits the text at other places."""
    if not isinstance(answer, list) or not any("stream" in v for v in answer if isinstance(v, dict)):
        return answer
    rest = [v for v in answer if "stream" not in v]
    text = "".join(v.get("stream", "") for v in answer)
    return [{"Name": "all", "stream": text}, *({"Name": "end", **v} for v in rest)]


def differences(want, have, path=""):
    """Lists the differences between two responses.

    Strings, booleans and the numbers matching EXACT must be equal; other numbers only need the same type. Lists
    may be in another order and may have extra elements."""
    if isinstance(want, dict) and isinstance(have, dict):
        return [d for k, v in want.items() for d in
                (differences(v, have[k], f"{path}.{k}") if k in have else [] if v is None else
                 [f"{path}.{k}: missing, not {v!r}"])]
    if isinstance(want, list) and isinstance(have, list):
        named = {name_of(v): v for v in have}
        if want and name_of(want[0]) is not None:
            pairs = [(v, named[name_of(v)]) for v in want if name_of(v) in named]
            if not pairs:
                return [f"{path}: {have!r}, not {want!r}"]
        elif all(isinstance(v, str) for v in want + have):
            return [f"{path}: without {v!r}" for v in set(want) - set(have)]
        else:  # compare each element with its closest match
            return [d for w in want for d in min((differences(w, h, f"{path}[0]") for h in have), key=len,
                                                 default=[f"{path}: [], without {w!r}"])]
        return [d for i, (w, h) in enumerate(pairs) for d in differences(w, h, f"{path}[{i}]")]
    if path in OF_THE_HOST:
        return [] if have and isinstance(have, str) else [f"{path}: {have!r}, not a text"]
    same = (want == have or type(want) is type(have) is int and not EXACT.search(path)
            or None in (want, have) and not want and not have)
    return [] if same else [f"{path}: {have!r}, not {want!r}"]


def is_known(difference, but):
    path = re.sub(r"\[\d+\]", ".[]", difference.split(": ")[0])
    return any(path == known or path.startswith(known + ".") for known in but)
