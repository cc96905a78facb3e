# SPDX-License-Identifier: Apache-2.0
"""This machine's side of the cases with replicated volumes: its commands, and the lab to which the VMs are attached."""
import ctypes
import os
import socket
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Callable, Optional, TypeVar

from machine import Failed

T = TypeVar("T")
LAB = f"machine{os.getpid()}"
SWITCH = ("nsenter", f"--net=/run/netns/swl-{LAB}-sw")
CLIENT_NETNS = f"/run/netns/swl-{LAB}-client"
THIRD = "192.168.150.1"  # the lab's manager
TCP_USER_TIMEOUT = 18  # tcp(7); the type stubs of Debian 12 lack it


def wait_for(what: str, check: Callable[[], Optional[T]], seconds: float = 180, interval: float = 0.3) -> T:
    """Repeats check() until it returns a true value without raising Failed."""
    end, why = time.monotonic() + seconds, ""
    while time.monotonic() < end:
        try:
            result = check()
            if result:
                return result
        except Failed as e:
            why = f": {e}"
        time.sleep(interval)
    raise Failed(f"not within {seconds:.0f} s: {what}{why}")


def attempt(*command: str, seconds: float = 120, text: str = "") -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, input=text, capture_output=True, text=True, timeout=seconds, check=False)


def host(*command: str, seconds: float = 120, text: str = "") -> str:
    """Like attempt(), but raises Failed unless the command succeeds. Returns its output."""
    done = attempt(*command, seconds=seconds, text=text)
    if done.returncode != 0:
        raise Failed(f"{' '.join(command)}\n{done.stdout[-1000:]}{done.stderr[-2000:]}")
    return done.stdout.strip()


def connect(address: str, port: int) -> socket.socket:
    """Connects from the lab's client, which no partition affects. The socket waits for a reply for as long as the
    peer's kernel answers, so a client would see an acknowledgement from a primary that has been replaced."""
    def create() -> socket.socket:
        with open(CLIENT_NETNS) as namespace:
            if ctypes.CDLL(None).setns(namespace.fileno(), 0) != 0:
                raise OSError("cannot enter the network namespace of the lab's client")
        return socket.create_connection((address, port), 2)

    with ThreadPoolExecutor(1) as pool:  # setns() changes only the calling thread
        s = pool.submit(create).result()
    s.settimeout(600)
    s.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    for option, value in (socket.TCP_KEEPIDLE, 2), (socket.TCP_KEEPINTVL, 2), (TCP_USER_TIMEOUT, 10000):
        s.setsockopt(socket.IPPROTO_TCP, option, value)
    return s
