# SPDX-License-Identifier: Apache-2.0
"""Load on a lab's managers, with a record of which writes they acknowledged."""
import http.client
import itertools
import threading

from helpers.lab import ApiError, wait_for


class Writer(threading.Thread):
    """Creates configs through the given nodes in turn for the duration of a "with" block."""

    def __init__(self, lab, nodes, pause_s=0.02):
        super().__init__()
        self.lab, self.nodes, self.done, self.end = lab, nodes, [], threading.Event()
        self.pause_s = pause_s

    def run(self):
        for i, node in enumerate(itertools.cycle(self.nodes)):
            if self.end.wait(self.pause_s):
                return
            try:
                self.lab.api("POST", "/configs/create", {"Name": f"load-{i}", "Data": "eA=="}, node=node)
                self.done.append(f"load-{i}")
            except (ApiError, OSError, http.client.HTTPException):
                pass  # its node is being restarted

    def wait_for_more(self, n):
        """Waits for n more writes. Returns the names of all acknowledged configs."""
        goal = len(self.done) + n
        wait_for(f"{n} more writes", lambda: len(self.done) >= goal, 60)
        return set(self.done)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.end.set()
        self.join()
