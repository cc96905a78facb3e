# SPDX-License-Identifier: Apache-2.0
"""Divides a manager's memory into the visualizer's history, glibc's caches of freed blocks, and the rest."""
import collections
import os
import re
import signal
import struct


def read_memory(pid):
    """Returns the contents of the heap, and the resident bytes of the mappings without a name, such as large blocks."""
    heap, mapped = b"", 0
    os.kill(pid, signal.SIGSTOP)
    try:
        with open(f"/proc/{pid}/smaps") as smaps, open(f"/proc/{pid}/mem", "rb", 0) as mem:
            for start, end, name, kib in re.findall(r"^(\w+)-(\w+)(?: \S+){4} *([^\n]*)\n.*?^Anonymous: +(\d+)",
                                                    smaps.read(), re.M | re.S):
                if name == "[heap]":
                    heap += os.pread(mem.fileno(), int(end, 16) - int(start, 16), int(start, 16))
                elif not name:
                    mapped += int(kib) * 1024
    finally:
        os.kill(pid, signal.SIGCONT)
    return heap, mapped


def allocated_blocks(heap):
    """Walks glibc's chunks. The low bit of a chunk's size says whether the previous chunk is allocated."""
    blocks, at = [], 0
    while (size := struct.unpack_from("Q", heap, at + 8)[0] & ~15) and at + size < len(heap):
        if heap[at + size + 8] & 1:
            blocks.append(heap[at + 16:at + 16 + size])
        at += size
    return blocks if at + size == len(heap) else None  # otherwise it was stopped inside malloc()


def measure(pid):
    heap, mapped = read_memory(pid)
    blocks = allocated_blocks(heap)
    if not blocks:
        return None
    # The second word of every block in a tcache is the same random key, which is unlike a pointer or a small number.
    (key, _), = collections.Counter(b[8:16] for b in blocks if b[14:16] != b"\0\0").most_common(1)
    sizes = collections.Counter(mapped=mapped)
    for b in blocks:
        sizes["cached" if b[8:16] == key else "history" if b.startswith(b'{"key":', 40) else "used"] += len(b)
    return sizes
