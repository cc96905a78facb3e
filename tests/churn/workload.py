# SPDX-License-Identifier: Apache-2.0
"""The image, the services that exist during the whole run, and the removal of all others."""
import http.server
import io
import os
import pathlib
import shutil
import socketserver
import tarfile
import threading

from cluster import CLIENT_IP, NODES, Refused, in_netns

# Nothing listens on this port, so no registry is ever reached.
IMAGES = ("127.0.0.1:9/churn:1", "127.0.0.1:9/churn:2")
SERVER = (IMAGES[0], "server")
SERVER_SCRIPT = b"""#!/bin/sh
trap exit TERM
trap '' HUP
printf %s "$TASK" >/srv/task
httpd -h /srv
while true; do echo "$TASK is running"; sleep 2 & wait; done
"""
OPTIONS = ("--env=TASK={{.Task.ID}}", "--restart-delay=1s", "--stop-grace-period=2s", "--update-monitor=1s",
           "--rollback-monitor=1s", "--update-failure-action=continue", "--network=common")
PERMANENT = {
    "global": ("--mode=global", "--publish=8000:80", *OPTIONS, *SERVER),
    "secret": ("--replicas=2", "--secret=key", "--publish=8001:80", *OPTIONS, *SERVER),
    "database": ("--mount=source=data,target=/data", "--label=swarm.lost-volume=wait",
                 "--label=swarm.drain-volume=move", *OPTIONS, *SERVER),
    "cron": ("--cron=*/5 * * * * *", IMAGES[0], "true"),
}
# These are stopped for an inventory, so that all nodes have the same containers.
MOVABLE = ("secret", "database", "cron")


def root_archive(version):
    files = {"bin/busybox": pathlib.Path(shutil.which("busybox")).read_bytes(), "bin/server": SERVER_SCRIPT,
             "srv/version": version.encode()}
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        for name in (*files, *(f"bin/{applet}" for applet in "cat false httpd seq sh sleep tail true".split())):
            member = tarfile.TarInfo(name)
            member.mode, member.size = 0o755, len(files.get(name, ""))
            if name not in files:
                member.type, member.linkname = tarfile.SYMTYPE, "busybox"
            tar.addfile(member, io.BytesIO(files.get(name, b"")))
    return archive.getvalue()


def set_up(c, *args, **options):
    """Repeats a command that is refused during an election. The refused attempt may have created the object."""
    def errors(c):
        try:
            c.swarm(*args, **options)
        except Refused as e:
            if "already exists" not in str(e):
                yield str(e)

    c.wait_for_none(errors)


def add_webhook(c):
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            c.counts["alerts"] += 1
            self.wfile.write(b"HTTP/1.0 204 No Content\r\n\r\n")

    server = in_netns(c.client_netns, socketserver.TCPServer, (CLIENT_IP, 8090), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    set_up(c, "alert", "add", "mock", f"http://{CLIENT_IP}:8090/")


def create(c):
    add_webhook(c)
    for image in IMAGES:
        set_up(c, "import", "-", image, stdin=root_archive(image))
    set_up(c, "network", "create", "--driver=overlay", "--attachable", "common")
    set_up(c, "secret", "create", "key", "-", stdin=b"first")
    for name, args in PERMANENT.items():
        set_up(c, "service", "create", "--detach", f"--name={name}", *args)
    # A node creates some tables and folders on first use, and they must be in the baseline.
    set_up(c, "network", "create", "--driver=overlay", "--ipv6", "dual-stack")
    set_up(c, "network", "create", "--driver=overlay", "--opt=encrypted=false", "plain")
    set_up(c, "service", "create", "--quiet", "--name=first-use", "--mode=global", "--network=dual-stack",
           "--network=plain", "--secret=key", "--container-label=swarm.userns=remap", *OPTIONS, IMAGES[1], "server")
    for node in NODES:
        set_up(c, "run", "--rm", "--pull=never", "--publish=7000:80", IMAGES[1], "true", node=node)
        set_up(c, "node", "update", "--label-add=swarm.https=true", f"node{node}")
    set_up(c, "https", "enable")


def nodes_with_data(c):
    return [node for node in NODES if os.path.isdir(f"{c.state_dir(node)}/volumes/data")]


def active_moves(c):
    return [move for move in c.get("/nodes/volumes/moves") if move["Stage"] not in ("complete", "aborted")]


def has_standalone(c, node):
    return any("/standalone" in container["Names"] for container in c.get("/containers/json?all=1", node))


def remove_temporary(c):
    """Yields a message for each object that cannot be removed yet."""
    for node in NODES:
        if has_standalone(c, node):
            c.swarm("rm", "--force", "standalone", node=node)
    c.swarm("https", "disable", "--force")
    objects = {
        "service": set(c.services()) - set(PERMANENT),
        "config": {config["ID"] for config in c.get("/configs")},
        "network": {n["Name"] for n in c.get("/networks") if n["Scope"] == "swarm"} - {"ingress", "common"},
    }
    for kind, names in objects.items():
        if names and not c.attempt(kind, "rm", *sorted(names)):
            yield f"{kind} rm fails for one of {names}"
    c.stack_files.clear()
