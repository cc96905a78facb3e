# SPDX-License-Identifier: Apache-2.0
"""Every command, alias and option in the help of the previous release's swarm and swarmd still exists."""
import re
import subprocess

import pytest

from helpers import earlier

COMMANDS = re.compile(r"^[\w ]*Commands:\n((?:  .*\n)+)", re.M)
ALIASES = re.compile(r"^Aliases:\n  (.*)", re.M)
OPTION = re.compile(r"^  (?:(-\w), |    )(--[\w.-]+)( \S+)?", re.M)


def read_help(program, words, folder):
    """Returns the subcommands, and the set of aliases and options. An option that takes a value ends with "="."""
    r = subprocess.run([program, *words, "--help"], capture_output=True, text=True, timeout=30,
                       stdin=subprocess.DEVNULL, env={"HOME": str(folder), "SWARM_HOST": f"unix://{folder}/absent"})
    assert r.returncode == 0 and r.stdout.lstrip().startswith("Usage:"), f"{program} {words}: {r.stdout}{r.stderr}"
    commands = [name for block in COMMANDS.findall(r.stdout) for name in re.findall(r"^  (\S+)", block, re.M)]
    names = {alias for line in ALIASES.findall(r.stdout) for alias in line.split(", ")}
    for letter, name, value in OPTION.findall(r.stdout):
        option = name + ("=" if value else "")
        names |= {option, f"{letter} for {option}"} if letter else {option}
    return commands, names


def interface(program, folder, words=()):
    """Returns a line for the command and for each of its aliases and options, and those of its subcommands."""
    assert len(words) < 5, words
    commands, names = read_help(program, words, folder)
    lines = {" ".join(words), *(f"{' '.join(words)}: {name}" for name in names)}
    return lines.union(*(interface(program, folder, (*words, command)) for command in commands))


@pytest.mark.parametrize("program, samples", [
    ("swarm", {"volume move", "compose up: -d for --detach", "service create: --replicas=", ": --tlsverify",
               "service ls: swarm service list"}),
    ("swarmd", {": --state-dir=", ": -H for --host=", ": --check"})], ids=("swarm", "swarmd"))
def test_commands_and_options_still_exist(program, samples, tmp_path):
    earlier.skip_without(earlier.PREVIOUS)
    then = interface(f"{earlier.cached_release(earlier.PREVIOUS)}/{program}", tmp_path)
    now = interface(f"{earlier.TODAYS}/{program}", tmp_path)
    print(f"{program}: {len(then)} commands, aliases and options; new: {sorted(now - then)}")
    assert samples <= then, "the help was not understood"
    assert sorted(then - now) == []
