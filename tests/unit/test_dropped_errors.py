#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The check "dropped-error" of .clang-tidy. It is experimental in clang-tidy, and would pass silently if it broke."""
import pathlib
import re
import subprocess
import tempfile
import unittest

TOP = pathlib.Path(__file__).resolve().parents[2]
SOURCE = """#include "common/base/err.h"
bool test(struct sw_err *err);
int status_of(const struct sw_err *err);
static int load(struct sw_err *err) { return sw_err_set(err, -1, "no"); }
int run(int (*hook)(struct sw_err *), struct sw_err *err, int n)
{
    struct sw_err local;

    load(err); // dropped
    hook(&local); // dropped
    (void)load(err);
    test(err);
    status_of(err);
    sw_err_wrap(err, "context");
    if (load(err) < 0)
        load(err); // dropped
    else
        load(err); // dropped
    for (; n < 2; n++)
        load(err); // dropped
    while (load(err) == 0)
        hook(err); // dropped
    switch (load(err)) {
    case 1:
        load(err); // dropped
    }
    n ? load(err) : 0; // dropped
    n = (load(err), 0); // dropped
    n = ({ load(err); });
    return load(err);
}
"""


class DroppedErrors(unittest.TestCase):
    def test_only_dropped_results_are_reported(self):
        with tempfile.NamedTemporaryFile("w", suffix=".c") as source:
            source.write(SOURCE)
            source.flush()
            out = subprocess.run(["clang-tidy-22", f"--config-file={TOP}/.clang-tidy", "--experimental-custom-checks",
                                  source.name, "--", "-std=gnu23", "-w", f"-I{TOP}"],
                                 capture_output=True, text=True, check=True, timeout=120).stdout
        self.assertEqual([n for n, line in enumerate(SOURCE.splitlines(), 1) if line.endswith("// dropped")],
                         [int(n) for n in re.findall(r":(\d+):\d+: warning: .*\[custom-dropped-error]", out)])


if __name__ == "__main__":
    unittest.main()
