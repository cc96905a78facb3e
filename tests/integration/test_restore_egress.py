# SPDX-License-Identifier: Apache-2.0
"""The hold "egress": node 1 makes a backup, which is restored on node 2. The lab's client is the outside."""
import contextlib
import socket
import threading

from helpers import snapshots
from helpers.cli import swarm
from helpers.https_lab import Https
from helpers.inside import Netns, ask
from helpers.lab import make_lab, wait_for
from helpers.webhooks import HOST, serve

NEW = 2
SERVFAIL, NXDOMAIN = 2, 3
HOST6 = "fd00:150::250"
# Each task's first action is a request to the outside, with the name of its service as the path.
SERVICES = {
    "plain": (),
    "routed": ("--label", "swarm.route=app.test,port=80"),
    "mesh": ("--network", "back", "--publish", "8080:80", "--dns", HOST),
    "direct": ("--network", "back", "--publish", "mode=host,published=8081,target=80"),
    "host": ("--network", "host"),
    "local": ("--network", "local"),
}
FILTERED = "plain", "routed", "mesh", "direct"


@contextlib.contextmanager
def name_server(lab):
    """Answers that no name exists."""
    def answer():
        with contextlib.suppress(OSError):
            while (received := server.recvfrom(512))[0]:
                server.sendto(received[0][:2] + b"\x81\x83" + received[0][4:], received[1])

    with Netns(name=f"swl-{lab.name}-client"):
        server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    with server:
        server.bind((HOST, 53))
        server.settimeout(300)
        threading.Thread(target=answer, daemon=True).start()
        yield


def connects(pid, address, port):
    with Netns(pid), contextlib.suppress(ConnectionRefusedError), socket.create_connection((address, port), 5):
        return True
    return False


def test_tasks_of_a_practice_restore_reach_the_outside_only_after_the_release(tmp_path):
    def pids():
        return {name: lab.container_pid(lab.wait_running(name, 1, 60, NEW)[0], NEW) for name in FILTERED}

    def all_have_connected():
        return {r.path[1:] for r in outside.pings} == set(SERVICES)

    def ports_answer():
        for port in 8080, 8081:
            wait_for(f"port {port}", lambda: lab.get(NEW, port) == "ok\n")
        Https(lab, NEW).expect("app.test", "ok", node=NEW)

    def ways_out():
        return [connects(pid, HOST, 9000) for pid in tasks.values()] + [connects(tasks["mesh"], HOST6, 9001)]

    def assert_held():
        ports_answer()
        assert ways_out() == [False] * 5 and outside.pings == []
        wait_for("the resolver", lambda: ask(tasks["mesh"], "direct")[1])
        assert ask(tasks["mesh"], "smtp.example.com")[0] == SERVFAIL
        wait_for("the overlay network", lambda: lab.inside(tasks["mesh"], "wget", "-qO-", "direct").stdout == "ok\n")

    def restart(programs):
        lab.run("kill", NEW, programs)
        lab.run("start", NEW)

    lab = make_lab("egress", 2, join=False, images=())
    try:
        lab.client("ip", "addr", "add", f"{HOST6}/64", "dev", "eth0", "nodad").check_returncode()
        lab.run("exec", NEW, "--", "ip", "addr", "add", "fd00:150::2/64", "dev", "eth0", "nodad")
        with Netns(name=f"swl-{lab.name}-client"):
            listener6 = socket.create_server((HOST6, 9001), family=socket.AF_INET6)
        with listener6, serve(lab, 9000) as outside, name_server(lab):
            swarm(lab, "init")
            lab.images("busybox")
            Https(lab).enable()
            swarm(lab, "network", "create", "--driver", "overlay", "--ipv6", "back")
            swarm(lab, "network", "create", "--driver", "bridge", "--scope", "swarm", "local")
            for name, options in SERVICES.items():
                swarm(lab, "service", "create", "--detach", "--name", name, *options, "busybox:1", "sh", "-c",
                      f"wget -qO- http://{HOST}:9000/{name}; "
                      "mkdir /www; echo ok >/www/index.html; exec httpd -f -h /www")
            wait_for("the requests", all_have_connected, 60)
            (tmp_path / "key").write_text(snapshots.schedule(lab, snapshots.quick_repository(tmp_path / "repository")))
            snapshots.create(lab)
            lab.run("kill", 1, "all")
            outside.pings.clear()

            assert "egress" in swarm(lab, "snapshot", "restore", "--key-file", tmp_path / "key", node=NEW).stdout
            tasks = pids()
            for name in "host", "local":
                wait_for("the reason", lambda: "snapshot release egress" in lab.tasks(name, NEW)[0]["Status"]["Err"])
            assert_held()
            restart("all")
            wait_for("new processes", lambda: {0, *tasks.values()}.isdisjoint(pids().values()), 60)
            tasks = pids()
            assert_held()
            restart("swarmd")
            assert pids() == tasks
            assert_held()

            swarm(lab, "snapshot", "release", node=NEW)
            wait_for("the connections", lambda: all(ways_out()))
            wait_for("the name server", lambda: ask(tasks["mesh"], "smtp.example.com")[0] == NXDOMAIN)
            wait_for("the tasks that waited", lambda: {r.path for r in outside.pings} == {"/host", "/local"})
            ports_answer()
            restart("swarmd")
            assert pids() == tasks and all(ways_out())

            swarm(lab, "leave", "--force", node=NEW)
            wait_for("the end of the tasks", lambda: not lab.api("GET", "/containers/json", node=NEW), 60)
            outside.pings.clear()
            swarm(lab, "snapshot", "restore", "--take-over", "--key-file", tmp_path / "key", node=NEW)
            wait_for("the first request of each task", all_have_connected, 60)
    finally:
        lab.down()
