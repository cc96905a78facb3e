# SPDX-License-Identifier: Apache-2.0
"""Runs the swarm CLI in a working directory with a private configuration."""
import contextlib
import os
import subprocess

from helpers.third_party import BUILD, client_env

SWARM = os.path.join(BUILD, "bin/swarm")


class User:
    def __init__(self, lab, home, folder, *words):
        self.folder, self.config, self.program = home / folder, home / "config", [SWARM, *words]
        self.env = client_env(lab, str(self.config), SWARM_HOST="unix://" + lab.sock(1))
        self.env.pop("SSH_AUTH_SOCK", None)
        self.folder.mkdir()
        self.config.mkdir()

    def write(self, files):
        for name, text in files.items():
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name).write_bytes(text if isinstance(text, bytes) else text.encode())

    def __call__(self, *args, ends=0, stdin="", program=None, **env):
        r = subprocess.run([*(program or self.program), *args], env={**self.env, **env}, cwd=self.folder, input=stdin,
                           text=isinstance(stdin, str), capture_output=True, timeout=120, check=False)
        assert r.returncode == ends, f"{args}: exit {r.returncode}\n{r.stdout}{r.stderr}"
        return r

    @contextlib.contextmanager
    def start(self, *args):
        """Starts the CLI in the background. The process's said() returns its output so far."""
        log = self.config / "said"
        with open(log, "w", encoding="utf-8") as out, subprocess.Popen(
                [*self.program, *args], env=self.env, cwd=self.folder, stdin=subprocess.DEVNULL, stdout=out,
                stderr=out) as process:
            process.said = log.read_text
            try:
                yield process
            finally:
                process.kill()
