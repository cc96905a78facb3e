# SPDX-License-Identifier: Apache-2.0
"""A pseudo-terminal that a client runs on."""
import fcntl
import os
import pty
import select
import signal
import struct
import termios
import time


class Terminal:
    """Runs a CLI in a terminal of 24 rows and 80 columns."""

    def __init__(self, lab, *args, program="docker"):
        self.pid, self.fd = pty.fork()
        if self.pid == 0:
            os.environ["DOCKER_HOST"] = "unix://" + lab.sock(1)
            os.execvp(program, [program, *args])
        self.size(24, 80)
        self.seen = b""

    def size(self, rows, columns):
        fcntl.ioctl(self.fd, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))

    def type(self, keys):
        os.write(self.fd, keys)

    def read_until(self, text, seconds=15):
        end = time.monotonic() + seconds
        while text not in self.seen:
            assert time.monotonic() < end, f"no {text!r} in {self.seen!r}"
            if select.select([self.fd], [], [], 0.2)[0]:
                try:
                    self.seen += os.read(self.fd, 4096)
                except OSError:  # the client has exited
                    assert text in self.seen, self.seen
        before, self.seen = self.seen.split(text, 1)
        return before

    def end(self, seconds=15):
        """Waits for the client and returns its exit status."""
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            pid, status = os.waitpid(self.pid, os.WNOHANG)
            if pid != 0:
                os.close(self.fd)
                return os.waitstatus_to_exitcode(status)
            if select.select([self.fd], [], [], 0.1)[0]:
                try:
                    self.seen += os.read(self.fd, 4096)
                except OSError:
                    pass
        os.kill(self.pid, signal.SIGKILL)
        os.waitpid(self.pid, 0)
        raise AssertionError(f"docker did not end: {self.seen!r}")
