# SPDX-License-Identifier: Apache-2.0
"""The two ends of a TCP request and response, for the containers of overlay_busy.py.

    round_trips.py                          echoes what it receives
    round_trips.py ADDRESS SECONDS PAUSE    prints the time of each round trip in microseconds
"""
import socket
import sys
import time

PORT = 7000
MESSAGE = bytes(64)


def serve() -> None:
    with socket.create_server(("", PORT)) as listener:
        while True:
            with listener.accept()[0] as connection:
                while data := connection.recv(len(MESSAGE)):
                    connection.sendall(data)


def measure(address: str, seconds: float, pause_seconds: float) -> list[float]:
    times = []
    with socket.create_connection((address, PORT), timeout=10) as connection:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            if pause_seconds:
                time.sleep(pause_seconds)
            began = time.perf_counter_ns()
            connection.sendall(MESSAGE)
            if connection.recv(len(MESSAGE)) != MESSAGE:
                raise RuntimeError("the response differs from the request")
            times.append((time.perf_counter_ns() - began) / 1000)
    return times


if __name__ == "__main__":
    if sys.argv[1:]:
        print(*measure(sys.argv[1], float(sys.argv[2]), float(sys.argv[3])))
    else:
        serve()
