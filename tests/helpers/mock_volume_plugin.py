# SPDX-License-Identifier: Apache-2.0
"""A volume plugin for tests. Its volumes are directories, and it can hang, crash or send any reply."""
import contextlib
import http.server
import json
import pathlib
import shutil
import socketserver
import threading


def plugin_dir(lab, node):
    """The directory in which that node looks for sockets and spec files."""
    return pathlib.Path(lab.sock(node)).parent.parent / "plugins"


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        with contextlib.suppress(OSError):  # swarmd may have been killed
            self.wfile.write(self.server.plugin.serve(self.path.split(".")[-1], body))


def response(body, status=200):
    data = body if isinstance(body, bytes) else json.dumps(body).encode()
    return b"HTTP/1.1 %d X\r\nContent-Length: %d\r\n\r\n%s" % (status, len(data), data)


class MockVolumePlugin:
    """Serves a Unix socket from threads of the test. Instances with the same root have the same volumes."""

    def __init__(self, socket, root, scope="local", implements="VolumeDriver"):
        self.socket, self.root = pathlib.Path(socket), pathlib.Path(root)
        self.scope, self.implements = scope, implements
        self.calls = []  # (method, body), in the order of arrival
        self.mounts = {}  # ID -> volume
        self.replies = {}  # method -> bytes that replace the response, after the method has had its effect
        self.gates = {}
        self.server = None
        self.root.mkdir(parents=True, exist_ok=True)

    def start(self):
        self.socket.unlink(missing_ok=True)
        self.server = socketserver.ThreadingUnixStreamServer(str(self.socket), Handler)
        self.server.daemon_threads, self.server.plugin = True, self
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def crash(self):
        """Stops listening, and leaves the socket's file behind."""
        self.server.shutdown()
        self.server.server_close()

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        self.crash()
        self.socket.unlink(missing_ok=True)

    @contextlib.contextmanager
    def hanging(self, *methods):
        """These methods have their effect, but do not reply until the block ends."""
        gate = threading.Event()
        self.gates = dict.fromkeys(methods, gate)
        try:
            yield
        finally:
            self.gates = {}
            gate.set()

    def received(self, method, name):
        return [body for m, body in self.calls if m == method and body.get("Name") == name]

    def mounted(self, name):
        return [id_ for id_, volume in self.mounts.copy().items() if volume == name]

    def serve(self, method, body):
        gate = self.gates.get(method)
        reply = self.apply(method, body)
        self.calls.append((method, body))
        if gate:
            gate.wait(300)
        return self.replies.get(method, response(reply, 500 if "Err" in reply else 200))

    def apply(self, method, body):
        if method == "Activate":
            return {"Implements": [self.implements]}
        if method == "Capabilities":
            return {"Capabilities": {"Scope": self.scope}}
        if method == "List":
            return {"Volumes": [{"Name": d.name, "Mountpoint": str(d)} for d in self.root.iterdir()]}
        name = body["Name"]
        path = self.root / name
        if method == "Create":
            path.mkdir(exist_ok=True)
        elif not path.exists():
            return {"Err": "no such volume"}
        elif method == "Get":
            return {"Volume": {"Name": name, "Mountpoint": str(path), "Status": {"mounts": len(self.mounted(name))}}}
        elif method == "Mount":
            self.mounts[body["ID"]] = name
            return {"Mountpoint": str(path)}
        elif method == "Unmount" and self.mounts.pop(body["ID"], None) is None:
            return {"Err": "no such mount"}
        elif method == "Remove":
            if self.mounted(name):
                return {"Err": "it is mounted"}
            shutil.rmtree(path)
        return {}
