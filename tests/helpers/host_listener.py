# SPDX-License-Identifier: Apache-2.0
"""An HTTP server of a node's host, outside any container."""
import subprocess
import sys

SERVER = r"""
import contextlib, socket, sys
address, port = sys.argv[1:]
server = socket.create_server((address, int(port)), family=socket.AF_INET6 if ":" in address else socket.AF_INET,
                              dualstack_ipv6=address == "::")
server.settimeout(900)
print("listening", flush=True)
while True:
    with server.accept()[0] as client, contextlib.suppress(OSError):
        client.recv(4096)
        client.sendall(b"HTTP/1.0 200 OK\r\n\r\nhost")
"""


class HostListener:
    """Answers "host" inside a with statement. On "::" it also serves IPv4. It survives "lab kill N all"."""

    def __init__(self, lab, node, address, port):
        self.argv = ["nsenter", f"--net=/run/netns/swl-{lab.name}-{node}", sys.executable, "-c", SERVER, address,
                     str(port)]

    def __enter__(self):
        self.process = subprocess.Popen(self.argv, stdout=subprocess.PIPE, text=True)
        assert self.process.stdout.readline() == "listening\n"

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate(timeout=60)


def ask(lab, node, address, port):
    """Returns the body of the answer to a request from the node itself, or "" if there is none."""
    host = f"[{address}]" if ":" in address else address
    return lab.run("exec", node, "--", "curl", "-sg", "--max-time", "20", f"http://{host}:{port}/", check=False)
