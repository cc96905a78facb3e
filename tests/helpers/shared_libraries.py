# SPDX-License-Identifier: Apache-2.0
"""Finds the libraries that a program of this machine needs in an image or another root directory."""
import platform
import re
import subprocess


def shared_libraries(*programs) -> list[str]:
    """Returns their paths, with that of the loader. A static program has none.

    The other root has no ld.so.cache, so Debian's libraries are preferred to those of a compiler in ld.so.conf."""
    listing = subprocess.run(["ldd", *programs], capture_output=True, text=True, timeout=60,
                             env={"LD_LIBRARY_PATH": f"/lib/{platform.machine()}-linux-gnu"}).stdout
    return re.findall(r"(/\S+) \(0x", listing)
