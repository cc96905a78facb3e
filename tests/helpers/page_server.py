# SPDX-License-Identifier: Apache-2.0
"""The visualizer's page on a stream that the test writes: any cluster, any event, no daemons.

The files are those of manager/status/visualizer/page; headers are the real server's (visualizer.c), which
test_visualizer.py compares. The shape of the events is feed.h's."""
import http.server
import json
import os
import queue
import re
import threading
import time
import urllib.parse

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PAGE = os.path.join(TOP, "manager/status/visualizer/page")
TYPES = {"html": "text/html", "css": "text/css", "js": "text/javascript", "svg": "image/svg+xml"}


def csp():
    with open(os.path.join(TOP, "manager/status/visualizer/visualizer.c")) as f:
        text = f.read()
    m = re.search(r'"Content-Security-Policy",((?:\s*"[^"]*")+)', text)
    return "".join(re.findall(r'"([^"]*)"', m.group(1)))


def page_bytes():
    return sum(f.stat().st_size for f in os.scandir(PAGE))


class PageServer:
    """state is what a new viewer gets; send() tells everybody who watches."""

    def __init__(self, state):
        self.state = state
        self.viewers = []
        self.opened = 0
        self.past = lambda at: self.state  # returns the state at a given time
        self.why = {"Notes": [], "Tasks": [], "OmittedTasks": 0, "PendingTask": "", "Nodes": [], "TotalNodes": 0,
                    "AcceptingNodes": 0}  # the report on every service
        self.refuse = False
        self.silent = False  # no heartbeats
        self.api = {}  # for full access, the responses for "stacks" and "status"
        self.lock = threading.Lock()
        outer = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def log_message(self, *args):
                pass

            def do_GET(self):
                url = urllib.parse.urlsplit(self.path)
                name = url.path[1:] or "index.html"
                if name == "events":
                    outer.stream(self)
                    return
                if name == "past.json":
                    at = int(url.query.removeprefix("at="))
                    self.answer("application/json", json.dumps(dict(outer.past(at), now=at)).encode())
                    return
                if name in outer.api:
                    self.answer("application/json", json.dumps(outer.api[name]).encode())
                    return
                if name == "stacks":
                    self.send_response(204)
                    self.end_headers()
                    return
                if name == "why.json":
                    self.answer("application/json", json.dumps(outer.why).encode())
                    return
                path = os.path.join(PAGE, name)
                if "/" in name or not os.path.exists(path):
                    self.send_error(404)
                    return
                with open(path, "rb") as f:
                    self.answer(TYPES[name.split(".")[-1]], f.read())

            def answer(self, kind, body):
                self.send_response(200)
                self.send_header("Content-Type", kind + "; charset=utf-8")
                self.send_header("Content-Security-Policy", csp())
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        self.http = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.http.socket.listen(64)
        self.http.daemon_threads = True
        self.url = f"http://127.0.0.1:{self.http.server_address[1]}/"
        threading.Thread(target=self.http.serve_forever, args=(0.02,), daemon=True).start()

    def stream(self, handler):
        q = queue.Queue()
        with self.lock:
            self.opened += 1
            if self.refuse:
                handler.send_error(503)
                return
            q.put(("state", self.state))
            self.viewers.append(q)
        handler.send_response(200)
        handler.send_header("Content-Type", "text/event-stream")
        handler.send_header("Connection", "close")
        handler.end_headers()
        handler.close_connection = True
        while True:
            try:
                item = q.get(timeout=1)
            except queue.Empty:
                if self.silent:
                    continue
                item = "beat", {}
            if item is None:
                return
            name, data = item
            data = dict(data, now=int(time.time() * 1000))
            try:
                handler.wfile.write(f"event: {name}\ndata: {json.dumps(data)}\n\n".encode())
                handler.wfile.flush()
            except OSError:
                return

    def send(self, **change):
        """A change event; the state is brought up to date too."""
        c = {"leader": self.state["leader"], "self": self.state["self"], "nodes": [], "services": [], "tasks": [], "gone": [],
             "stacks": [], "changes": [], **change}
        with self.lock:
            s = self.state
            s.update({k: c[k] for k in ("leader", "cut", "problems", "spans") if k in c})
            for kind in ("nodes", "stacks", "services", "tasks"):
                new = {o["key"]: o for o in c[kind]}
                s[kind] = [new.pop(o["key"], o) for o in s[kind] if o["key"] not in c["gone"]]
                s[kind] += new.values()
            s["changes"] = (s["changes"] + c["changes"])[-64:]
            for q in self.viewers:
                q.put(("change", c))

    def set(self, state):
        """Another cluster: everybody gets the whole state."""
        with self.lock:
            self.state = state
            for q in self.viewers:
                q.put(("state", state))

    def cut(self, refuse):
        """Every stream ends; new ones are refused or not."""
        with self.lock:
            self.refuse = refuse
            for q in self.viewers:
                q.put(None)
            self.viewers = []

    def close(self):
        self.cut(True)
        self.http.shutdown()
        self.http.server_close()


# ---- clusters ------------------------------------------------------------------------------------

def now():
    return int(time.time() * 1000)


def node(i, **more):
    return {"key": i, "id": f"n{i:024d}", "name": f"node{i}", "role": "manager" if i <= 3 else "worker",
            "raft": str(i) if i <= 3 else "", "availability": "active", "state": "ready", "since": now() - 60000,
            "addr": f"192.168.150.{i}", "cpus": 4 * 10**9, "memory": 8 * 2**30, "usedCpus": 6 * 10**8,
            "usedMemory": 2 * 2**30, **more}


def service(key, name, **more):
    """It works, unless it is stated otherwise."""
    n = more.get("replicas", 1)
    return {"key": key, "id": f"s{key:024d}", "name": name, "mode": "replicated", "replicas": 1,
            "image": f"{name}:1", "ports": [], "health": "working", "running": n, "wanted": n, **more}


def task(key, svc, slot, on, state="running", age=90, **more):
    return {"key": key, "id": f"t{key:024d}", "service": svc, "slot": slot, "node": on, "state": state,
            "desired": "running", "image": "registry.example/team/web:1.4.2", "since": now() - age * 1000,
            "created": now() - age * 1000, **more}


def entry(seq, key, name, frm, to, kind="task", **more):
    return {"seq": seq, "id": seq, "at": now(), "kind": kind, "key": key, "name": name, "from": frm,
            "to": to, **more}


def cluster(nodes=(), services=(), tasks=(), changes=(), leader="1", own="1", hidden=0, **more):
    return {"leader": leader, "self": own, "hidden": hidden, "nodes": list(nodes), "stacks": [],
            "services": list(services), "tasks": list(tasks), "changes": list(changes), **more}


def many(n, nodes=4, services=5):
    names = ["web", "api", "worker", "cache", "mail", "search", "queue", "auth"]
    per = max(1, n // services)
    s = [service(100 + i, names[i % 8], replicas=per, ports=[f"{8080 + i}→80/tcp"] if i < 2 else [])
         for i in range(services)]
    t = [task(1000 + i, 100 + i % services, i // services + 1, 1 + (i * 7) % nodes, age=10 + i * 13,
              cpus=10**7, memory=8 * 2**20) for i in range(n)]
    return cluster([node(i) for i in range(1, nodes + 1)], s, t,
                   [entry(i, 1000 + i, f"web.{i}", "new", "running", service=100, node=1) for i in range(1, 9)])


def everything():
    """Each state and each oddity once."""
    s = [service(100, "hello_web", replicas=4, ports=["8081→80/tcp"], update="updating"),
         service(101, "hello_redis"), service(102, "batch", replicas=2), service(103, "agent", mode="global")]
    n = [node(1), node(2, availability="drain", usedCpus=39 * 10**8, usedMemory=7.9 * 2**30),
         node(3, state="down", message="heartbeat failure"), node(4), node(5, state="unknown", usedCpus=0, usedMemory=0, availability="pause")]
    t = [task(1001, 100, 1, 1), task(1002, 100, 2, 4, "starting", 2), task(1003, 100, 3, 3, cpus=5 * 10**8),
         task(1004, 100, 3, 0, "pending", 4, error="no suitable node (insufficient memory on 3 nodes; 1 node not available for new tasks)"),
         task(1005, 101, 1, 2, desired="shutdown"), task(1010, 101, 1, 4, "preparing", 1, cpus=2 * 10**9, memory=2**30),
         task(1006, 102, 1, 1, "failed", 33, desired="shutdown", error="task: non-zero exit (1)", exit=1),
         task(1007, 102, 1, 1, "failed", 5, desired="shutdown", error="task: non-zero exit (1)", exit=1, restarts=1),
         task(1008, 102, 2, 4, "complete", 50, desired="shutdown"),
         task(1009, 103, 0, 1), task(1011, 103, 0, 4), task(1012, 103, 0, 2, "rejected", 60, desired="shutdown", error="No such image: agent:9"),
         task(1013, 100, 4, 4, age=4000)]
    c = [entry(1, 100, "hello_web", "", "created", "service", service=100),
         entry(2, 1001, "hello_web.1", "new", "running", service=100, node=1),
         entry(3, 1007, "batch.1", "starting", "failed", service=102, node=1, error="task: non-zero exit (1)"),
         entry(4, 3, "node3", "ready", "down", "node", node=3, error="heartbeat failure"),
         entry(5, 1004, "hello_web.3", "new", "pending", service=100, error="no suitable node (insufficient memory on 3 nodes)")]
    return cluster(n, s, t, c)


def problem(kind, key, name, age=15, **more):
    return {"kind": kind, "key": key, "name": name, "since": now() - age * 1000, **more}


def span(kind, key, name, began, ended=None):
    """began and ended are in seconds before now."""
    return {"kind": kind, "key": key, "name": name, "from": now() - began * 1000,
            **({} if ended is None else {"to": now() - ended * 1000})}


EXIT_3 = {"error": "task: non-zero exit (3)", "exit": 3}


def crashed(times, on=1, **more):
    """Returns a change in which crasher.1 has failed the given number of times and runs again on node "on"."""
    return {"services": [service(200, "crasher", health="failing")],
            "tasks": [*(task(5000 + i, 200, 1, 1, "failed", times - i, desired="shutdown", **EXIT_3, **more)
                        for i in range(times)), task(5000 + times, 200, 1, on, age=0, restarts=times)],
            "problems": [problem("loop", 200, "crasher", 25, last=now() + 500, count=1, replicas=[1], failures=times,
                                 **EXIT_3)]}


def trouble(state):
    """Returns a change in which node9 of twelve is down, crasher is in a crash loop, and an update is paused."""
    c = crashed(4)
    lost = [dict(t, desired="shutdown") for t in state["tasks"] if t["node"] == 9]
    c["tasks"] += lost + [dict(t, key=6000 + i, node=1 + i % 8, desired="running") for i, t in enumerate(lost)]
    c["nodes"] = [node(9, state="down", message="heartbeat failure")]
    c["services"].append(service(201, "shop_api", replicas=2, image="shop/api:2", update="paused", specs=[2],
                                 health="degraded"))
    c["tasks"] += [task(7000 + i, 201, i, i, spec=i, image=f"shop/api:{i}") for i in (1, 2)]
    c["problems"] += [problem("paused", 201, "shop_api", error="No such image"),
                      problem("down", 9, "node9", 60, moved=45, running=43)]
    c["spans"] = [span("down", 4, "node4", 2000, 1600), span("paused", 201, "shop_api", 500),
                  span("down", 9, "node9", 60), span("loop", 200, "crasher", 25)]
    return c
