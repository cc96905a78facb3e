# SPDX-License-Identifier: Apache-2.0
"""Makes the nth write and the nth allocation of a request fail, for each n in turn, and compares the answer with the
node's state, at once and after a power cut.

    tests/python tests/integration/faults.py [--operations NAME...] [--faults NAME...] [--most N] [--seed N]    as root

| Answer | The state must be |
| success | as after the request without a fault |
| an error | as before the request |
| none, or the error that says that a change is not saved | one of the two |

Only a failed allocation may leave a request unanswered or end swarmd, which then exits with status 1 and the message
"swarmd: out of memory". Only a failed sync or allocation may leave a change unsaved.
On a full disk, stopping and removing must succeed."""
import argparse
import collections
import contextlib
import http.client
import json
import random
import re
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from helpers.faulty_node import Fault, FaultyNode
from helpers.lab import ApiError, UnixHTTP, wait_for
from helpers.mock_registry import Odd
from helpers.registries import layer

FAULTS = (Fault.IO_ERROR, Fault.FULL_DISK, Fault.ALLOCATION, Fault.JSON_ALLOCATION)
JSON_TRIALS = 2  # each failed allocation of jansson ends in the same exit
NOT_SAVED = "the change was made, but is not saved"
PULLED = "localhost:5000/app:1"
CONTENT = b"content of the image\n" * 1000
CONTEXT = layer({"Dockerfile": b"FROM busybox:1\nCOPY copied /\nRUN cp /copied /file\n", "copied": CONTENT})
CONTAINER = {"Image": "busybox:1", "Cmd": ["sleep", "1000"], "Env": ["A=b"], "Labels": {"k": "v"},
             "Volumes": {"/anonymous": {}}, "ExposedPorts": {"80/tcp": {}},
             "HostConfig": {"RestartPolicy": {"Name": "unless-stopped"},
                            "PortBindings": {"80/tcp": [{"HostPort": "8080"}]}}}
CONNECTION_ERRORS = (OSError, http.client.HTTPException)

State = dict[str, Any]


class Request(NamedTuple):
    method: str
    path: str
    body: Any = None  # a tar archive, or a value that is sent as JSON


class Operation(NamedTuple):
    request: Request
    before: tuple[Request, ...] = ()  # prepares the node
    frees_space: bool = False


CREATE = Request("POST", "/containers/create?name=app", CONTAINER)
START = Request("POST", "/containers/app/start")
STOP = Request("POST", "/containers/app/stop?t=0")
PULL = Request("POST", "/images/create?fromImage=" + PULLED)
VOLUME = Request("POST", "/volumes/create", {"Name": "data", "Labels": {"k": "v"}})
NETWORK = Request("POST", "/networks/create", {"Name": "net", "Labels": {"k": "v"}})
OPERATIONS = {
    "create": Operation(CREATE),
    "start": Operation(START, (CREATE,)),
    "stop": Operation(STOP, (CREATE, START), frees_space=True),
    "rename": Operation(Request("POST", "/containers/app/rename?name=renamed"), (CREATE,)),
    "remove": Operation(Request("DELETE", "/containers/app?v=1"), (CREATE,), frees_space=True),
    "pull": Operation(PULL),
    "tag": Operation(Request("POST", "/images/busybox:1/tag?repo=tagged&tag=1")),
    "rmi": Operation(Request("DELETE", "/images/" + PULLED), (PULL,), frees_space=True),
    "build": Operation(Request("POST", "/build?t=built:1&t=built:2&nocache=1&forcerm=1", CONTEXT)),
    "volume-create": Operation(VOLUME),
    "volume-remove": Operation(Request("DELETE", "/volumes/data"), (VOLUME,), frees_space=True),
    "network-create": Operation(NETWORK),
    "network-remove": Operation(Request("DELETE", "/networks/net"), (NETWORK,)),
}


class Answer(NamedTuple):
    status: int  # 0: there was none, or it was cut off
    error: str = ""


# ---- requests and state ----

def send(node: FaultyNode, request: Request) -> Answer:
    body = request.body if request.body is None or isinstance(request.body, bytes) else json.dumps(request.body)
    with contextlib.closing(UnixHTTP(node.sock(1), 30)) as c:
        try:
            c.request(request.method, "/v1.44" + request.path, body,
                      {"Content-Type": "application/x-tar" if isinstance(body, bytes) else "application/json"})
            r = c.getresponse()
            values = [json.loads(line) for line in r.read().splitlines()]
        except TimeoutError:
            raise AssertionError("the request hangs") from None
        except CONNECTION_ERRORS:
            return Answer(0)
    if r.status >= 400:
        return Answer(r.status, values[0]["message"])
    errors = [v["error"] for v in values if "error" in v]  # in the stream of a pull or build
    return Answer(500, errors[0]) if errors else Answer(r.status)


def named(name: str) -> str:
    return "anonymous" if re.fullmatch("[0-9a-f]{64}", name) else name


def state(node: FaultyNode) -> State:
    """What a client sees, without the IDs and times that differ from one attempt to the next."""
    out: State = {}
    for listed in node.api("GET", "/containers/json?all=1"):
        c = node.api("GET", f"/containers/{listed['Id']}/json")
        status = c["State"]["Status"]
        out["container " + c["Name"]] = [
            status, c["State"]["ExitCode"] if status == "exited" else None, listed["Created"] > 0,
            [c["Config"][key] for key in ("Image", "Cmd", "Env", "Labels")], c["HostConfig"]["RestartPolicy"],
            [named(m["Name"]) for m in c["Mounts"]], sorted({p.get("PublicPort", 0) for p in listed["Ports"]})]
    out["images"] = sorted(sorted(i["RepoTags"] or ()) for i in node.api("GET", "/images/json"))
    out["volumes"] = sorted((named(v["Name"]), str(v["Labels"])) for v in node.api("GET", "/volumes")["Volumes"])
    out["networks"] = sorted((n["Name"], str(n["Labels"])) for n in node.api("GET", "/networks"))
    return out


def expect_state(node: FaultyNode, when: str, allowed: list[State], seconds: float) -> State:
    """Waits, because a restart policy takes a moment and an unanswered request may still be in progress."""
    end = time.monotonic() + seconds
    found: State = {}
    while True:
        with contextlib.suppress(ApiError):  # a container was removed between two requests
            found = state(node)
            if found in allowed:
                return found
        wrong = {key: found.get(key) for key in {*found, *allowed[0]} if found.get(key) != allowed[0].get(key)}
        assert time.monotonic() < end, f"{when}: {wrong}, not { {key: allowed[0].get(key) for key in wrong} }"
        time.sleep(0.02)


def check_images(node: FaultyNode, found: State) -> None:
    """An image that is listed must have its files."""
    for tag in {PULLED, "built:1"} & {tag for tags in found["images"] for tag in tags}:
        cid = node.api("POST", "/containers/create", {"Image": tag, "Cmd": ["none"]})["Id"]
        assert CONTENT in node.api("GET", f"/containers/{cid}/archive?path=/file"), f"{tag} is damaged"
        node.api("DELETE", f"/containers/{cid}")


def clear(node: FaultyNode) -> None:
    node.make_room()
    for c in node.api("GET", "/containers/json?all=1"):
        send(node, Request("DELETE", f"/containers/{c['Id']}?force=1&v=1"))
    for image in node.api("GET", "/images/json"):
        for name in set(image["RepoTags"] or [image["Id"]]) - {"busybox:1"}:
            node.api("DELETE", f"/images/{name}?force=1")
    for path in ("/build/prune?all=1", '/volumes/prune?filters={"all":["true"]}', "/networks/prune"):
        node.api("POST", path)


# ---- one operation ----

class Trials:
    """Sends the request of one operation again and again, each time from the same state."""

    def __init__(self, node: FaultyNode, name: str, patience: float = 30) -> None:
        """patience: the seconds to wait for a state."""
        self.node, self.operation, self.patience = node, OPERATIONS[name], patience
        self.seen: set[str] = set()
        self.prepared = False
        self.prepare()
        self.before = state(node)
        self.succeed()
        self.after = state(node)
        assert self.before != self.after

    def prepare(self) -> None:
        if not self.prepared:
            clear(self.node)
            for request in self.operation.before:
                answer = send(self.node, request)
                assert 200 <= answer.status < 300, f"the node does not recover: {request.path}: {answer}"
        self.prepared = False

    def succeed(self) -> None:
        answer = send(self.node, self.operation.request)
        assert 200 <= answer.status < 300, answer

    def count(self, fault: Fault) -> int:
        """The number of calls that the fault can hit."""
        self.prepare()
        self.node.arm(fault, 0)
        self.succeed()
        return self.node.disarm()[0]

    def cut_power_after_the_answer(self) -> None:
        self.prepare()
        self.node.arm(Fault.SLOW_SYNC, 0)
        self.succeed()
        self.node.cut_power()
        check_images(self.node, expect_state(self.node, "after a power cut", [self.after], self.patience))

    def allowed_states(self, fault: Fault, call: str, answer: Answer) -> list[State]:
        is_allocation = fault in (Fault.ALLOCATION, Fault.JSON_ALLOCATION)
        if 200 <= answer.status < 300:
            return [self.after]
        assert not (fault == Fault.FULL_DISK and self.operation.frees_space), "refused on a full disk"
        if answer.status != 0 and NOT_SAVED not in answer.error:
            return [self.before]
        assert is_allocation or (answer.status != 0 and fault == Fault.IO_ERROR and "sync" in call), "no clear answer"
        if self.operation.request is STOP:  # the stop is on disk, but not yet the exit
            app = self.after["container /app"]
            return [self.before, self.after, {**self.after, "container /app": [app[0], 255, *app[2:]]}]
        return [self.before, self.after]

    def check(self, fault: Fault, nth: int, call: str, answer: Answer) -> None:
        node = self.node
        allowed = self.allowed_states(fault, call, answer)
        is_allocation = fault in (Fault.ALLOCATION, Fault.JSON_ALLOCATION)
        if is_allocation:
            node.wait_until_idle()  # the exit may follow the answer
        alive = not node.has_ended()
        assert alive or is_allocation, "swarmd has ended"
        if alive:
            found = expect_state(node, "at once", allowed, self.patience)
            self.prepared = found == self.before and answer.status != 0 and not self.operation.before
        # There are thousands of allocations, so the power is cut only after an exit, a new answer and each 50th.
        kind = re.sub("[0-9a-f]{6,}", "", f"{alive} {answer}")
        if not is_allocation or not alive or kind not in self.seen or nth % 50 == 0:
            self.seen.add(kind)
            node.cut_power()
            self.prepared = False
            check_images(node, expect_state(node, "after a power cut", allowed, self.patience))

    def fail(self, fault: Fault, nth: int) -> str:
        """One trial. Returns its outcome for the statistics; raises AssertionError if that is wrong."""
        self.prepare()
        self.node.arm(fault, nth)
        answer, call = Answer(0), ""
        try:
            answer = send(self.node, self.operation.request)
            call = self.node.disarm()[1]
            self.check(fault, nth, call, answer)
        except (AssertionError, ApiError, *CONNECTION_ERRORS) as e:
            raise AssertionError(f"{fault.name} {nth}: {answer}: {e}\n{self.node.last_fault()}") from e
        if not call:
            return "not reached"
        if answer.status == 0 or NOT_SAVED in answer.error:
            return "not saved" if answer.error else "unanswered"
        return "refused" if answer.error else "done"


@contextlib.contextmanager
def faulty_node() -> Iterator[FaultyNode]:
    """A node with a registry on its loopback interface."""
    with FaultyNode("faults") as node:
        registry = Odd(node, 5000)
        registry.server.handle_error = lambda *_: None  # the pull's connection is reset when it fails
        try:
            registry.image("1", {"file": CONTENT})
            wait_for("the predefined networks", lambda: node.api("GET", "/networks"))
            yield node
        finally:
            registry.end()


# ---- the sweep ----

def sweep(node: FaultyNode, name: str, options: argparse.Namespace) -> int:
    """Prints the outcomes of one operation. Returns how many were wrong."""
    trials = Trials(node, name, options.patience)
    wrong = 0

    def attempt(trial: Callable[[], str | None]) -> str | None:
        nonlocal wrong
        try:
            return trial()
        except (AssertionError, ApiError, *CONNECTION_ERRORS) as e:
            print(f"WRONG {name}: {e}", flush=True)
        wrong += 1
        trials.prepared = False
        node.cut_power()
        return "wrong"

    for fault in (Fault[f.upper()] for f in options.faults):
        began, calls = time.monotonic(), trials.count(fault)
        most = min(calls, options.most, JSON_TRIALS if fault == Fault.JSON_ALLOCATION else calls)
        chosen = sorted(random.Random(options.seed).sample(range(1, calls + 1), most))
        outcomes = collections.Counter(attempt(lambda: trials.fail(fault, nth)) for nth in chosen)
        print(f"{name} {fault.name}: {most} of {calls} calls, {dict(outcomes)}, {time.monotonic() - began:.0f} s",
              flush=True)
    attempt(trials.cut_power_after_the_answer)  # also reveals what the last trials have left on the disk
    return wrong


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    names = [f.name.lower() for f in FAULTS]
    parser.add_argument("--operations", nargs="+", choices=OPERATIONS, default=list(OPERATIONS))
    parser.add_argument("--faults", nargs="+", choices=names, default=names)
    parser.add_argument("--most", type=int, default=sys.maxsize, help="a sample of this size for each fault")
    parser.add_argument("--seed", type=int, default=1, help="for the sample")
    parser.add_argument("--patience", type=float, default=10, help="seconds to wait for a state")
    options = parser.parse_args()
    wrong = 0
    with faulty_node() as node:
        for name in options.operations:
            try:
                wrong += sweep(node, name, options)
            except (AssertionError, ApiError, *CONNECTION_ERRORS) as e:
                print(f"WRONG {name}, without a fault: {e!r}", flush=True)
                wrong += 1
                node.cut_power()
    print(f"{wrong} wrong")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
