# SPDX-License-Identifier: Apache-2.0
"""Parses the examples on a page of the manual, and compares a command's output with what the page shows."""
import dataclasses
import pathlib
import re

from helpers.own_names import TOP

GUIDES = pathlib.Path(TOP, "deploy/docs")
# To save the time of starting a lab, these short guides run after another one, in its lab.
SAME_LAB = {"jobs.md": ("secrets.md", "sizing.md", "backups.md"),
            "images.md": ("install.md", "access.md", "operations.md", "logs.md")}
# slow_tutorial.py and slow_postgres_upgrade.py follow these guides.
OWN_TEST = ("tutorial.md", "postgresql.md")
PROMPT = re.compile(r"(node[123]#|client\$|#) (.*)")
PLACEHOLDER = re.compile(r"<([a-z]+)>")
# These commands change nothing, so they are repeated until the cluster has reached the state that the page shows.
QUERY = re.compile(r"(deploy/lab/lab client -- )?curl "
                   r"|swarm (\w+ )?(ls|ps|runs|why|services|inspect|info|logs|events|exec|unlock-key --quiet)\b"
                   r"|swarm doctor|swarm status")


@dataclasses.dataclass
class Step:
    line: int
    action: str  # "run", "write", "registry" or "no-join"
    host: str = ""  # "node1" to "node3", "client", or "" for the machine that has the clone
    text: str = ""  # the command, or the path of the file
    lines: list = dataclasses.field(default_factory=list)  # the output shown, or the content of the file


def commands(first, lines):
    steps = []
    for number, line in enumerate(lines, first):
        if steps and steps[-1].text.endswith("\\"):
            steps[-1].text += "\n" + line
        elif prompt := PROMPT.fullmatch(line):
            steps.append(Step(number, "run", prompt[1][:-1], prompt[2]))
        else:
            assert steps, f"line {number}: a console block must begin with a prompt"
            steps[-1].lines.append(line)
    return steps


def parse(text):
    """The steps of a page. A code block that is neither run, written to a file nor skipped is an error."""
    steps = []
    comment = None  # the "skip" or "write" that applies to the next block
    lines = enumerate(text.splitlines(), 1)
    previous = ""
    for number, line in lines:
        if line.lstrip().startswith("```"):
            block = []
            for _, inner in lines:
                if inner.strip() == "```":
                    break
                block.append(inner)
            if comment is None:
                assert line == "```console", f"line {number}: this block needs a comment that writes or skips it"
                steps += commands(number + 1, block)
            elif write := re.fullmatch(r"write (node[123]|client) (\S+)", comment):
                steps.append(Step(number, "write", write[1], write[2], block))
            comment = None
        elif directive := re.fullmatch(r"<!-- lab: (.*) -->", line):
            if re.fullmatch(r"skip: \w.*|write (node[123]|client) \S+", directive[1]):
                comment = directive[1]
            elif directive[1].startswith("run "):
                steps += commands(number, [directive[1][4:]])
            else:
                assert re.fullmatch(r"no-join|registry node[123]", directive[1]), f"line {number}: unknown comment"
                steps.append(Step(number, *directive[1].split()))
        else:
            assert comment is None, f"line {number}: a code block must follow the comment"
            assert previous or not line.startswith("    "), f"line {number}: use a fenced code block"
        previous = line
    return steps


def squeeze(lines):
    return [" ".join(line.split()) for line in lines if line.strip()]


def match(shown, output, values):
    """Compares the output with the lines shown. Returns the values of new placeholders, or None if it differs."""
    pattern = ""
    for line in squeeze(shown):
        if line == "...":
            pattern += r"(?:.*\n)*"
            continue
        for part in re.split(r"(\.\.\.|<[a-z]+>)", line):
            if part == "...":
                pattern += ".*"
            elif name := PLACEHOLDER.fullmatch(part):
                pattern += re.escape(values[name[1]]) if name[1] in values else rf"(?P<{name[1]}>\S+)"
            else:
                pattern += re.escape(part)
        pattern += r"\n"
    found = re.fullmatch(pattern, "".join(line + "\n" for line in squeeze(output.splitlines())))
    return found.groupdict() if found else None
