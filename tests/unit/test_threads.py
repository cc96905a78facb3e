#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Work leaves an event loop through common/io/work.h. This test lists the other threads and refuses new ones.

  test_threads.py SOURCE-DIR"""
import pathlib
import re
import sys
import unittest

ROOT = pathlib.Path(sys.argv[1])
MOUNT_NAMESPACE = "enters a mount namespace, which the thread cannot undo, while the caller waits"
MAY_CREATE_THREADS = {
    "common/io/work.c": "implements work.h",
    "common/io/helper.c": "drops privileges before a spawn, which the thread cannot undo, while the caller waits",
    "agent/sandbox/remount_socket.c": MOUNT_NAMESPACE,
    "agent/sandbox/root_writable.c": MOUNT_NAMESPACE,
    "agent/sandbox/rootfs_open.c": MOUNT_NAMESPACE,
    "agent/build/copy/tree_walk.c": "walks directories in parallel within one job",
    "agent/image/parallel.c": "handles layers in parallel within one job",
    "agent/image/pull/pull_layers.c": "downloads and unpacks a layer in parallel within one job",
    "agent/volume/copy/changes.c": "compares parts of a file in parallel within one job",
    "agent/net/netd/worker.c": "starts the packet workers",
    "agent/image/registry/helper/main.c": "has no event loop",
    "cli/adopt/relay.c": "has no event loop",
    "cli/client/port_forward.c": "has no event loop",
    "cli/deploy/build/reuse.c": "has no event loop",
}
SOURCES = {str(path.relative_to(ROOT)): path.read_text(encoding="utf-8")
           for folder in ("agent", "cli", "common", "manager", "proto") for path in (ROOT / folder).rglob("*.[ch]")}


def callers(functions):
    call = re.compile(rf"({functions})\((?!3?\))")  # comments write name() or name(3)
    return {name for name, text in SOURCES.items() if call.search(text)}


class Threads(unittest.TestCase):
    def test_only_the_listed_files_create_threads(self):
        self.assertEqual(callers("pthread_create|thrd_create|uv_thread_create|uv_thread_create_ex"),
                         set(MAY_CREATE_THREADS), "use common/io/work.h, or update the list")

    def test_no_work_is_queued_on_the_pool_of_libuv(self):
        self.assertEqual(callers("uv_queue_work"), set(), "use common/io/work.h")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
