# SPDX-License-Identifier: Apache-2.0
"""A lab node whose swarmd can be made to fail (faults.c) and whose power can be cut.

Its state directory is an ext4 file system on a loop device. The image file of that device has what the kernel has
really written, without the page cache, so a copy of it is what a disk would hold after a power failure."""
import contextlib
import enum
import functools
import mmap
import os
import re
import signal
import struct
import subprocess
import time
import uuid
from collections.abc import Iterator

from helpers.cli import BIN
from helpers.lab import Lab, wait_for
from helpers.own_names import TOP

CONTROL = struct.Struct("iii20s")  # struct control of faults.c
# The long commit interval keeps ext4 from writing anything that nobody has synced.
MOUNT = 'mount -o loop,commit=600,noatime "$work/disk" "$state"'


class Fault(enum.IntEnum):
    """See faults.c."""
    NONE = 0
    ALLOCATION = 1
    JSON_ALLOCATION = 2
    IO_ERROR = 3
    FULL_DISK = 4
    SLOW_SYNC = 5
    HANGING_ACCESS = 6


def read(path: str) -> str:
    """The content of a file in /proc or /sys; empty if its process has exited."""
    with contextlib.suppress(OSError), open(path) as f:
        return f.read()
    return ""


@functools.cache
def json_allocator() -> str:
    """The value of SWARM_TEST_JANSSON for faults.c."""
    symbols = subprocess.check_output(["nm", BIN + "/swarmd"], text=True, timeout=60)
    return "".join(re.findall(r"(?m)^(\w+) d do_malloc$", symbols))


def thread_states(pid: int) -> set[str]:
    with contextlib.suppress(OSError):
        stats = [read(f"/proc/{pid}/task/{tid}/stat") for tid in os.listdir(f"/proc/{pid}/task")]
        return {stat.rpartition(") ")[2][0] for stat in stats if stat}
    return set()


class FaultyNode(Lab):
    """Not in a swarm. Use it in a with statement."""

    def __enter__(self) -> "FaultyNode":
        self.dir = f"/run/swarm-lab/{self.name}/1"
        self.state_dir = f"/var/lib/swarm-lab/{self.name}/1"
        self.up(1, join=False)
        try:
            self.holder = int(read(self.dir + "/holder"))
            self.run("kill", 1, "all")
            subprocess.run(["cc", "-shared", "-fPIC", "-O1", "-o", self.dir + "/faults.so",
                            os.path.join(TOP, "tests/helpers/faults.c")], check=True, timeout=60)
            with open(self.dir + "/control", "w+b") as f:
                f.truncate(CONTROL.size)
                self.control = mmap.mmap(f.fileno(), 0)
            self.shell('mkdir "$work"; mount -t tmpfs tmpfs "$work"\n'
                       'cat /proc/sys/kernel/random/boot_id >"$work/boot"\n'
                       'mount --bind "$work/boot" /proc/sys/kernel/random/boot_id\n'
                       'mkfs.ext4 -q -b 4096 -E lazy_itable_init=0,lazy_journal_init=0 "$work/disk" 48M\n' + MOUNT)
            self.start()
            self.images("busybox")
        except BaseException:
            self.down()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.down()
        self.swarmd.wait(30)

    def enter(self, *command: str) -> list[str]:
        return ["nsenter", "-t", str(self.holder), "-m", "-u", "-n", *command]

    def shell(self, script: str) -> None:
        subprocess.run(self.enter("sh", "-ec", script), check=True, timeout=60, stdout=subprocess.DEVNULL,
                       env=dict(os.environ, work=self.dir + "/work", state=self.state_dir))

    def state_path(self, name: str = "") -> str:
        """The path by which this process reaches a file in the state directory."""
        return f"/proc/{self.holder}/root{self.state_dir}/{name}"

    def start(self) -> None:
        self.just_started = True
        self.log_start = os.path.getsize(self.dir + "/log")
        with open(self.dir + "/log", "a") as log:
            self.swarmd = subprocess.Popen(self.enter(
                "env", f"LD_PRELOAD={self.dir}/faults.so", f"SWARM_TEST_FAULTS={self.dir}/control",
                f"SWARM_TEST_JANSSON={json_allocator()}",
                f"SWARM_TEST_DISK={self.state_dir}", os.path.abspath(BIN) + "/swarmd", "--state-dir", self.state_dir,
                "--run-dir", self.dir + "/run", "--cgroup-parent", f"swarm-lab-{self.name}-1"),
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        wait_for("swarmd", lambda: self.swarmd.poll() is not None or self.api("GET", "/_ping", timeout=5), 60, 0.005)
        assert self.swarmd.poll() is None, self.log(1)[-2000:]

    def wait_until_idle(self) -> None:
        """After its start and after a request, swarmd has work in the background, which would shift the count."""
        def check() -> bool:
            self.control[:] = CONTROL.pack(Fault.ALLOCATION, 0, 0, b"")
            time.sleep(0.02 if self.just_started else 0.001)
            return thread_states(self.swarmd.pid) <= set("SZ") and self.disarm()[0] == 0
        wait_for("swarmd is idle", check, 60, 0)
        self.just_started = False

    def has_ended(self) -> bool:
        """Asserts that swarmd has ended, if at all, as it should after a failed allocation."""
        status = self.swarmd.poll()
        if status is None:
            return False
        with open(self.dir + "/log", "rb") as f:
            f.seek(self.log_start)
            log = f.read()
        if status == -signal.SIGABRT:  # libuv aborts after some of its own allocations
            assert self.last_fault().startswith("uv_"), self.last_fault()
        else:
            assert status == 1 and b"swarmd: out of memory\n" in log, f"status {status}: {self.last_fault()}"
        return True

    def last_fault(self) -> str:
        """The log since the last injected fault, with the stacks resolved."""
        def resolve(m: re.Match[str]) -> str:
            return subprocess.run(["addr2line", "-fsp", "-e", m[1], hex(int(m[2], 16) - 1)], text=True, timeout=60,
                                  capture_output=True).stdout.strip()
        text = self.log(1).rpartition("fault injected at:\n")[2][:3000]
        return re.sub(r"(?m)^(\S+/swarmd)\(\+(0x\w+)\).*", resolve, re.sub(r"(?m)^\S+/faults.so.*\n", "", text))

    def arm(self, fault: Fault, nth: int) -> None:
        """The nth call from now on fails, counted from 1. With 0, calls are only counted."""
        self.wait_until_idle()
        self.control[:] = CONTROL.pack(Fault.NONE, nth, 0, b"")
        self.control[:4] = struct.pack("i", fault)

    def calls(self) -> int:
        """The number of calls since arm()."""
        return int(CONTROL.unpack(self.control)[2])

    def disarm(self) -> tuple[int, str]:
        """Returns the number of calls since arm(), and the name of the nth, which is empty if there were fewer."""
        self.control[:4] = struct.pack("i", Fault.NONE)
        _, _, count, call = CONTROL.unpack(self.control)
        return count, call.rstrip(b"\0").decode()

    def make_room(self) -> None:
        """Undoes Fault.FULL_DISK."""
        with contextlib.suppress(FileNotFoundError):
            os.unlink(self.state_path("filler"))

    def processes(self) -> Iterator[int]:
        """swarmd, its helpers and the shims. A container dies with its shim."""
        namespace = os.readlink(f"/proc/{self.holder}/ns/mnt")
        for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
            with contextlib.suppress(OSError):
                if pid != self.holder and os.readlink(f"/proc/{pid}/ns/mnt") == namespace:
                    yield pid

    def signal_all(self, signo: int, states: str) -> None:
        """Returns when all threads are in one of the states of proc(5), and thus outside of system calls."""
        def check() -> bool:
            left = [pid for pid in self.processes() if not thread_states(pid) <= set(states)]
            for pid in left:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signo)
            return not left
        wait_for(f"signal {signo}", check, 60, 0.002)

    def copy_disk(self) -> None:
        """A sync(2) elsewhere on the machine may write during the copy, which must then be repeated."""
        device = os.stat(self.state_path()).st_dev

        def check() -> bool:
            stat = f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat"
            before = read(stat).split()
            self.shell('cp --sparse=always "$work/disk" "$work/copy"')
            return before[8] == "0" and read(stat).split()[4:9] == before[4:9]  # writes, and requests in flight
        wait_for("a consistent copy of the disk", check, 60)

    def cut_power(self) -> None:
        """Ends all processes, drops what was not synced, and starts swarmd again with a new boot ID."""
        self.swarmd.send_signal(signal.SIGSTOP)
        # It cannot stop while it is in vfork(2) for a child that is stopped already.
        wait_for("swarmd stops", lambda: thread_states(self.swarmd.pid) <= set("TZ"), 60, 0.001)
        self.signal_all(signal.SIGSTOP, "TZ")
        self.copy_disk()
        self.signal_all(signal.SIGKILL, "Z")
        self.swarmd.wait(30)
        self.disarm()
        self.shell(f'umount -R -l "$state"; mv "$work/copy" "$work/disk"; echo {uuid.uuid4()} >"$work/boot"\n' + MOUNT)
        self.make_room()
        self.start()
