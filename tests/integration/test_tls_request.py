# SPDX-License-Identifier: Apache-2.0
"""swarm-tls as a client, which checks a route with protocol=https."""
import os
import pathlib
import socket
import ssl
import subprocess

from helpers.cli import SWARM
from helpers.haproxy_rig import certificate


def test_request_from_the_environment_is_sent_with_the_server_name(tmp_path):
    certificate(tmp_path, "task", "a.test")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(tmp_path / "task.crt", tmp_path / "task.key")
    names = []
    tls.sni_callback = lambda _socket, name, _context: names.append(name)
    ours, theirs = socket.socketpair()
    ours.settimeout(30)
    command = [pathlib.Path(SWARM).with_name("swarm-tls"), "--request-env", "TEXT", "--server-name", "a.test"]
    with theirs:
        client = subprocess.Popen(command, stdin=theirs, stdout=subprocess.PIPE, env={**os.environ, "TEXT": "ping\r\n"})
    with client:
        with tls.wrap_socket(ours, server_side=True) as server:
            assert server.recv(100) == b"ping\r\n"
            server.sendall(b"pong")
        assert client.communicate(timeout=30)[0] == b"pong"
    assert names == ["a.test"]
