# SPDX-License-Identifier: Apache-2.0
"""`stack config` reads generated YAML layouts as Docker's client does. YAML_SEEDS sets the number of files."""
import os
import random
import subprocess

import pytest
import yaml

from helpers.cli import SWARM
from helpers.lab import needs_docker_28

PLAIN = ["echo", "--flag", "a=b", "host:80", "http://h/p", "it's", 'a"b', "a#b", "é", "x&y", "a*", "a\\b", "a|b"]
QUOTED = ["#", "[", "]", "{a:", "}", ",", "- x", "a: b", "&x.y", "*z", "!t", "|", "%d", "?", "@", "::1", "word"]
ESCAPES = ["\\n", "\\t", '\\"', "\\\\", "\\x41", "\\u00e9", "\\ ", "'", "\\\n"]


class Generator(random.Random):
    def __init__(self, seed):
        super().__init__(seed)
        self.anchors = {"list": [], "map": []}

    def blank(self):
        return self.choice([" ", " ", "   ", "\t", " \t"])

    def line_end(self):
        return self.choice(["", "", self.blank(), self.blank() + "# it's [a \"comment"]) + "\n"

    def gap(self, after_plain=False):
        """White space within brackets. Docker refuses a tab in the indentation after a plain scalar."""
        indents = [" " * self.randrange(10)] * 2 + ([] if after_plain else ["\t", "  \t"])
        return self.choice(["", self.blank(), self.line_end() + self.choice(indents)])

    def words(self, words, breaks):
        more = (self.choice([self.blank(), *breaks]) + self.choice(words) for _ in range(self.randrange(4)))
        return self.choice(words) + "".join(more)

    def scalar(self, column, flow):
        style = self.choice("p'\"" if flow else "p'\"|>")
        indent = " " * (column + self.randint(1, 4))
        if style in "|>":
            text = self.words(PLAIN + QUOTED, ["\n" + indent, "\n\n" + indent, f"\n{indent}\t", f"\n{indent}  "])
            return style + self.choice(["", "-", "+"]) + self.line_end() + indent + text + "\n"
        if style == "p":
            text = self.words(PLAIN, ["\n" + (" " * self.randrange(10) if flow else indent), "\n\n" + indent])
        else:
            words = QUOTED + (ESCAPES if style == '"' else ["''", "''''", '"', "\\"])
            # Docker's output loses a line break at the start of a value.
            text = style + "q" + self.words(words, ["\n" + " " * self.randrange(10), " \n\t", "\n\n"]) + style
        return text + (self.gap(style == "p") if flow else self.line_end())

    def entries(self, kind, column, flow):
        if kind == "list":
            return [("" if flow else "- ") + self.scalar(column, flow) for _ in range(self.randint(1, 4))]
        keys = [self.choice(["{}", "'{}'", '"{}"']).format(key) for key in self.sample("ABCDEF", self.randint(1, 3))]
        entries = [f"{key}:{self.blank()}{self.scalar(column, flow)}" for key in keys]
        if self.anchors["map"] and self.random() < 0.5:
            one, two = self.choices(self.anchors["map"], k=2)
            merged = self.choice([f"*{one}", f"[*{one},{self.gap()}*{two}{self.gap()}]"])
            entries.insert(0, f"<<: {merged}" + ("" if flow else "\n"))
        return entries

    def collection(self, kind):
        if self.anchors[kind] and self.random() < 0.15:
            return f" *{self.choice(self.anchors[kind])}{self.line_end()}"
        if self.random() < 0.6:
            start, end = "[]" if kind == "list" else "{}"
            text = ",".join(self.gap() + entry for entry in self.entries(kind, 4, True))
            text = self.blank() + start + text + self.choice(["", "," + self.gap()]) + end + self.line_end()
        else:
            column = self.randint(4 if kind == "list" else 5, 8)
            text = self.line_end() + "".join(" " * column + entry for entry in self.entries(kind, column, False))
        if self.random() < 0.3:
            self.anchors[kind].append(f"{kind}-a_{len(self.anchors[kind])}")
            return f" &{self.anchors[kind][-1]}{text}"
        return text

    def stack(self):
        return 'version: "3.8"\nservices:\n' + "".join(
            f"  s{i}:\n    command:{self.collection('list')}    environment:{self.collection('map')}    image: a\n"
            for i in range(40))


def services(program, file):
    env = dict(os.environ, DOCKER_CONFIG=str(file.parent))
    r = subprocess.run([program, "-H", f"unix://{file.parent}/no-daemon", "stack", "config", "-c", file],
                       env=env, capture_output=True, text=True, timeout=60)
    assert r.returncode == 0, r.stderr
    return yaml.load(r.stdout, yaml.BaseLoader)["services"]


@needs_docker_28
@pytest.mark.parametrize("seed", range(int(os.environ.get("YAML_SEEDS", 8))))
def test_generated_layouts_have_the_same_values_as_in_docker(seed, tmp_path):
    file = tmp_path / "stack.yml"
    file.write_text(Generator(seed).stack(), encoding="utf-8", newline="\r\n" if seed % 4 == 3 else "\n")
    expected = services("docker", file)
    assert len(expected) == 40
    assert services(SWARM, file) == expected
