# SPDX-License-Identifier: Apache-2.0
"""The programs under test, and our client on the nodes of a lab."""
import os
import subprocess

from helpers.own_names import TOP

BIN = os.path.realpath(os.environ.get("SWARM_BIN", os.path.join(TOP, "build/bin")))
SWARM = os.path.join(BIN, "swarm")


def swarm(lab, *args, node=1, stdin="", check=True, fails=False, status=None, timeout=180, env=None, cwd=None,
          program=None):
    """Runs the client. It must succeed, or with fails=True fail, or end with the given status; check=False accepts all.

    The result also has "output": stdout, then stderr. All three are bytes if stdin is. env is added to our own."""
    r = subprocess.run([program or SWARM, "-H", "unix://" + lab.sock(node), *map(str, args)], input=stdin,
                       capture_output=True, text=isinstance(stdin, str), timeout=timeout,
                       env={**os.environ, **(env or {})}, cwd=cwd)
    r.output = r.stdout + r.stderr
    as_expected = (r.returncode != 0) == fails if status is None else r.returncode == status
    assert as_expected or not check, f"swarm {args}: exit {r.returncode}\n{r.output}"
    return r
