# SPDX-License-Identifier: Apache-2.0
"""Boots Debian virtual machines, installs the package in them and runs the test cases.

usage: run [OPTION...] [CASE...]

  --quick             run a subset that takes a few minutes
  --system NAME       debian12 (default), debian13 or forky, for the cases that do not choose their systems
  --build DIR         package the programs in this build directory
  --deb FILE          use this package; may be given once for each architecture
  --earlier-deb FILE  use this package of the previous release instead of building it
  --junit FILE        write a report
  --prepare           only build the base disk, which needs no package
  --shell             open a shell in a new VM with the package installed, instead of running cases"""
import argparse
import importlib.util
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import traceback
import xml.etree.ElementTree as ET
from types import ModuleType
from typing import Callable

import files
import systems
from machine import Failed
from machines import Machines

HERE = os.path.dirname(os.path.abspath(__file__))
SYSTEMS = {system.name: system for system in (systems.DEBIAN_12, systems.DEBIAN_13, systems.FORKY)}
TOOLS = {"qemu-system-x86_64": "qemu-system-x86", "qemu-img": "qemu-utils", "mmdebstrap": "mmdebstrap",
         "mke2fs": "e2fsprogs", "cpio": "cpio", "modprobe": "kmod", "dpkg-scanpackages": "dpkg-dev",
         "busybox": "busybox-static"}


def load(name: str) -> ModuleType:
    path = f"{HERE}/cases/{name}.py"
    if not os.path.exists(path):
        sys.exit(f"run: no case {name}; there are: {' '.join(names())}")
    spec = importlib.util.spec_from_file_location(name, path)
    assert spec and spec.loader
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def names() -> list[str]:
    found = [f[:-3] for f in os.listdir(f"{HERE}/cases") if f.endswith(".py")]
    # basics runs first as a smoke test. purge runs last because its VM cannot be reused.
    return sorted(found, key=lambda name: (name != "basics", name == "purge", name))


def play(machines: Machines, case: Callable[[Machines], None]) -> str:
    """Runs a case. Returns a description of the failure, or an empty string."""
    try:
        case(machines)
        machines.clean()
    except (Failed, AssertionError, OSError, subprocess.SubprocessError) as e:
        frames = [f for f in traceback.extract_tb(e.__traceback__) if "/cases/" in f.filename]
        where = "".join(f"\n{f.filename}:{f.lineno}: {f.line}" for f in frames)
        why = f"{type(e).__name__}: {e}{where}\n{machines.report()}"
        machines.end_all()
        return why
    machines.end_all(but_shared=True)
    return ""


def shell(machines: Machines) -> None:
    machine = machines.with_package()
    print("swarmd is installed; files for trying out are in /files. Ctrl-D ends the machine.")
    while True:
        try:
            command = input("machine# ")
        except EOFError:
            return
        try:
            print(machine.run(command, 600)[1])
        except Failed as e:
            print(e)
            return


def main() -> int:
    parser = argparse.ArgumentParser(prog="run", description=__doc__, usage=argparse.SUPPRESS,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    for flag in ("--quick", "--prepare", "--shell"):
        parser.add_argument(flag, action="store_true", help=argparse.SUPPRESS)
    for value in ("--build", "--earlier-deb", "--junit"):
        parser.add_argument(value, help=argparse.SUPPRESS)
    parser.add_argument("--deb", action="append", default=[], help=argparse.SUPPRESS)
    parser.add_argument("--system", choices=SYSTEMS, default="debian12", help=argparse.SUPPRESS)
    parser.add_argument("case", nargs="*", help=argparse.SUPPRESS)
    options = parser.parse_args()
    suite = ET.Element("testsuite", name="machine")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    signal.signal(signal.SIGHUP, lambda *_: sys.exit(129))

    def verdict(name: str, why: str, seconds: float) -> None:
        case = ET.SubElement(suite, "testcase", classname="machine", name=name, time=f"{seconds:.1f}")
        if why:
            ET.SubElement(case, "failure").text = "".join(c for c in why if c.isprintable() or c in "\n\t")
        print(f"{'FAILED' if why else 'passed'} {name} ({seconds:.0f} s)", why, sep="\n" if why else "", flush=True)

    folder = tempfile.mkdtemp(prefix="swarm-machine-")
    machines = None
    try:
        missing = [package for tool, package in TOOLS.items() if not shutil.which(tool)]
        if missing:
            raise Failed("not installed: " + " ".join(missing))
        if options.prepare:
            systems.base(SYSTEMS[options.system], None)
            return 0
        cases = [(name, load(name)) for name in options.case or names()]
        packages = files.Packages(options.deb, options.build, options.earlier_deb, folder)
        machines = Machines(packages, SYSTEMS[options.system], folder)
        if options.shell:
            shell(machines)
            return 0
        for name, module in cases:
            if options.quick and not getattr(module, "QUICK", False):
                continue
            began = time.monotonic()
            verdict(name, play(machines, module.case), time.monotonic() - began)
    except (Failed, OSError, subprocess.SubprocessError) as e:
        verdict("machines", f"{e}", 0)
    finally:
        if machines:
            machines.end_all()
        shutil.rmtree(folder, ignore_errors=True)
    if options.junit:
        ET.ElementTree(suite).write(options.junit)
    failed = len(suite.findall("testcase/failure"))
    print(f"{len(suite) - failed} passed, {failed} failed")
    return 1 if failed or not len(suite) else 0


if __name__ == "__main__":
    sys.exit(main())
