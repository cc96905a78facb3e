# SPDX-License-Identifier: Apache-2.0
"""Sends the same random API calls to swarmd and to Debian's dockerd, and compares the status codes and the resulting
containers, images, volumes and networks after each call.

    tests/python tests/compat/differential.py [--seed N] [--calls N]   as root; SWARM_BIN=DIR selects other programs

Objects come from small pools of names, so calls often meet a missing object, a taken name or an unsuitable state.
A seed always gives the same calls."""
import argparse
import contextlib
import json
import random
import re
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from helpers.dockerd import Dockerd
from helpers.lab import Lab, UnixHTTP, make_lab

VERSION = "/v1.41"  # the highest of Debian 12's dockerd
BASE = "busybox:1"
CONTAINERS = ("x1", "x2", "x3")  # not hexadecimal, or a missing name could match the prefix of an ID
IMAGES = ("one:1", "one:2", "two:1")
VOLUMES = ("v1", "v2")
NETWORKS = ("n1", "n2")
SETTLE_SECONDS = 3  # dockerd updates some state after it has answered

State = dict[str, Any]


class Call(NamedTuple):
    method: str
    path: str
    body: Any = None

    def __str__(self) -> str:
        return f"{self.method} {self.path} {json.dumps(self.body) if self.body else ''}".strip()


class Answer(NamedTuple):
    status: int
    body: Any

    def __str__(self) -> str:
        return f"{self.status} {self.body.get('message', '') if self.status >= 400 else ''}".strip()


class Known(NamedTuple):
    """A difference that the manual lists with its reason. The fields are regular expressions."""
    call: str
    ours: str
    theirs: str


KNOWN = [
    Known("/containers/create", "409 Conflict. The container name", "404 No such image"),
    Known("/networks/.*connect", "404 network .* not found", "200|500 .* is not connected to the network"),
    Known("/networks/.*/connect", "400 container cannot be", "200"),  # a stopped container in the mode none or host
    Known("/networks/(none|host)/disconnect", "400|500", "200"),
]
# The same for a difference in the resulting state: the call, and the difference.
KNOWN_STATES = [("/kill.signal=WINCH", "container .* status: ours 'paused', dockerd 'running'")]


# ---- the calls ----

def create(r: random.Random) -> Call:
    host: State = {"NetworkMode": r.choice(("none", "none", "bridge", "host", *NETWORKS))}
    body = {"Image": r.choice((BASE, BASE, BASE, *IMAGES)), "HostConfig": host, "Labels": {"k": r.choice("ab")},
            "Cmd": r.choice((["sleep", "1000"],) * 7 + (["/missing"],))}
    if r.random() < 0.3:
        host["Binds"] = [f"{r.choice(VOLUMES)}:/named"]
    if r.random() < 0.2:
        body["Volumes"] = {"/anonymous": {}}
    if r.random() < 0.25:
        host["RestartPolicy"] = {"Name": r.choice(("always", "unless-stopped", "on-failure"))}
    if r.random() < 0.15:
        host["AutoRemove"] = True
    return Call("POST", f"/containers/create?name={r.choice(CONTAINERS)}", body)


def random_call(r: random.Random) -> Call:
    c, other = "/containers/" + r.choice(CONTAINERS), r.choice(CONTAINERS)
    image, (repo, tag) = r.choice(IMAGES), r.choice(IMAGES).split(":")
    volume, network = r.choice(VOLUMES), r.choice(NETWORKS)
    force, labelled = r.choice("01"), r.choice(("", '?filters={"label":["k=a"]}'))
    endpoint = "/networks/" + r.choice((*NETWORKS, *NETWORKS, "bridge", "none", "host"))
    labels = {"k": r.choice("ab")}
    weighted = [
        (14, create(r)),
        (12, Call("POST", c + "/start")),
        (4, Call("POST", c + "/stop?t=0")),
        (2, Call("POST", c + "/restart?t=0")),
        (3, Call("POST", c + "/kill?signal=" + r.choice(("KILL", "KILL", "WINCH", "NOSUCH")))),
        (3, Call("POST", c + "/pause")),
        (3, Call("POST", c + "/unpause")),
        (3, Call("POST", c + "/rename?name=" + r.choice((other, other, "-bad")))),
        (2, Call("POST", c + "/update", {"RestartPolicy": {"Name": r.choice(("no", "always"))}})),
        (2, Call("POST", c + "/exec", {"Cmd": ["true"]})),
        (1, Call("POST", c + "/resize?h=10&w=10")),
        (3, Call("GET", c + r.choice(("/top", "/changes", "/logs?stdout=1", "/archive?path=/etc/passwd",
                                      "/archive?path=/missing")))),
        (6, Call("DELETE", f"{c}?force={force}&v={r.choice('01')}")),
        (1, Call("POST", "/containers/prune" + labelled)),
        (1, Call("POST", f"/commit?container={other}&repo={repo}&tag={tag}")),
        (5, Call("POST", f"/images/{r.choice((BASE, image))}/tag?repo={repo}&tag={tag}")),
        (4, Call("DELETE", f"/images/{image}?force={force}")),
        (1, Call("POST", "/images/prune")),
        (2, Call("POST", "/volumes/create", {"Name": volume, "Labels": labels})),
        (3, Call("DELETE", f"/volumes/{volume}?force={force}")),
        (1, Call("POST", "/volumes/prune" + labelled)),
        (4, Call("POST", "/networks/create", {"Name": network, "CheckDuplicate": True, "Labels": labels})),
        (2, Call("DELETE", endpoint)),
        (5, Call("POST", endpoint + "/connect", {"Container": other})),
        (4, Call("POST", endpoint + "/disconnect", {"Container": other})),
        (1, Call("POST", "/networks/prune" + labelled)),
    ]
    return r.choices([call for _, call in weighted], [weight for weight, _ in weighted])[0]


# ---- one engine ----

def is_generated(name: str) -> bool:
    return re.fullmatch("[0-9a-f]{64}", name) is not None


class Engine:
    def __init__(self, lab: Lab) -> None:
        self.path = lab.sock(1)

    def send(self, call: Call) -> Answer:
        with contextlib.closing(UnixHTTP(self.path, 60)) as c:
            c.request(call.method, VERSION + call.path, None if call.body is None else json.dumps(call.body),
                      {"Content-Type": "application/json"})
            r = c.getresponse()
            data = r.read()
        return Answer(r.status, json.loads(data) if data and "json" in r.headers.get("Content-Type", "") else {})

    def get(self, path: str) -> Any:
        return self.send(Call("GET", path)).body

    def state(self) -> State:
        """What the engine has, without IDs, times and addresses."""
        out: State = {}
        for listed in self.get("/containers/json?all=1"):
            c = self.get(f"/containers/{listed['Id']}/json")
            if "State" not in c:
                continue  # AutoRemove has just removed it
            facts = {"status": c["State"]["Status"], "exit code": c["State"]["ExitCode"],
                     "has an error": bool(c["State"]["Error"]), "labels": c["Config"]["Labels"],
                     "image": c["Config"]["Image"], "policy": c["HostConfig"]["RestartPolicy"]["Name"] or "no",
                     "networks": {name: bool(n["IPAddress"]) for name, n in c["NetworkSettings"]["Networks"].items()},
                     "mounts": {m["Destination"]: is_generated(m["Name"]) or m["Name"] for m in c["Mounts"]}}
            out.update({f"container {c['Name']} {key}": value for key, value in facts.items()})
        # dockerd hides an untagged image that is the parent of another; swarm does so only for build steps.
        tags = [sorted(set(i["RepoTags"] or ()) - {"<none>:<none>"}) for i in self.get("/images/json")]
        out["images"] = sorted(filter(None, tags))
        volumes = self.get("/volumes")["Volumes"] or []
        out["anonymous volumes"] = sum(is_generated(v["Name"]) for v in volumes)
        out.update({f"volume {v['Name']}": v["Labels"] or {} for v in volumes if not is_generated(v["Name"])})
        out.update({f"network {n['Name']}": n["Labels"] or {} for n in self.get("/networks")})
        return out

    def clear(self) -> None:
        for c in self.get("/containers/json?all=1"):
            self.send(Call("DELETE", f"/containers/{c['Id']}?force=1&v=1"))
        for image in IMAGES:
            self.send(Call("DELETE", f"/images/{image}?force=1"))
        for kind in ("images", "volumes", "networks"):
            self.send(Call("POST", f"/{kind}/prune"))


@contextlib.contextmanager
def engines() -> Iterator[tuple[Engine, Engine]]:
    """Ours and dockerd, each in its own network namespace of one lab."""
    lab = make_lab("differential", 1, join=False)
    try:
        peer = Dockerd(lab, "client")
        peer.images("busybox")
        yield Engine(lab), Engine(peer)
    finally:
        lab.down()


# ---- the comparison ----

def state_differences(ours: Engine, theirs: Engine, seconds: float) -> list[str]:
    end = time.monotonic() + seconds
    while (a := ours.state()) != (b := theirs.state()) and time.monotonic() < end:
        time.sleep(0.1)
    keys = [key for key in sorted({*a, *b}) if a.get(key) != b.get(key)]
    return [f"{key}: ours {a.get(key)!r}, dockerd {b.get(key)!r}" for key in keys]


def compare(ours: Engine, theirs: Engine, seed: int, calls: int, report: Callable[[str], None],
            settle_seconds: float = SETTLE_SECONDS) -> None:
    """Calls report() for each difference that is not known. If the states differ, both engines are emptied."""
    r = random.Random(seed)
    history: list[str] = []
    for number in range(1, calls + 1):
        call = random_call(r)
        a, b = ours.send(call), theirs.send(call)
        known = any(re.search(k.call, str(call)) and re.match(k.ours, str(a)) and re.match(k.theirs, str(b))
                    for k in KNOWN)
        unchanged = call.method == "GET" or a.status == b.status == 404 and "No such" in str(b)
        differences = [] if unchanged else state_differences(ours, theirs, 0 if known else settle_seconds)
        unknown = [d for d in differences
                   if not any(re.search(c, str(call)) and re.match(state, d) for c, state in KNOWN_STATES)]
        if not known and (a.status != b.status or unknown):
            report("\n    ".join([f"seed {seed}, call {number}: {call}", f"ours {a}", f"dockerd {b}", *differences,
                                  *(f"after {line}" for line in history[-6:] if differences)]))
        if call.method != "GET" and b.status not in (304, 404, 409):
            history.append(f"{call} -> {b.status}")
        if differences:
            ours.clear()
            theirs.clear()
            history.clear()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=random.randrange(10**6))
    parser.add_argument("--calls", type=int, default=1000)
    parser.add_argument("--settle", type=float, default=SETTLE_SECONDS, help="seconds to wait for equal states")
    options = parser.parse_args()
    found: list[str] = []

    def report(text: str) -> None:
        found.append(text)
        print(text, flush=True)

    with engines() as (ours, theirs):
        compare(ours, theirs, options.seed, options.calls, report, options.settle)
    print(f"seed {options.seed}: {options.calls} calls, {len(found)} differences")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
