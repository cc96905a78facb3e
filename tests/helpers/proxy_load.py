# SPDX-License-Identifier: Apache-2.0
"""Clients that find out whether the HTTPS proxy loses a request."""
import collections
import contextlib
import http.client
import threading


@contextlib.contextmanager
def post_requests(https, host, nodes, pause=0.03):
    """Sends fast and slow POST requests, on kept and on new connections, and repeats none. Yields their results."""
    results, stop = collections.Counter(), threading.Event()

    def run(node, path, headers):
        c = None
        while not stop.wait(pause):
            try:
                c = c if c and c.sock else https.connect(host, node, timeout=10)
                c.request("POST", path, b"x", headers)
                r = c.getresponse()
                r.read()
                results[r.status] += 1
            except (OSError, http.client.HTTPException) as e:
                results[f"node{node} {path} {headers}: {e!r}"] += 1
                c = None

    threads = [threading.Thread(target=run, args=(node, *kind), daemon=True) for node in nodes
               for kind in (("/", {}), ("/sleep/0.6", {}), ("/", {"Connection": "close"}))]
    for thread in threads:
        thread.start()
    try:
        yield results
    finally:
        stop.set()
        for thread in threads:
            thread.join()
