# SPDX-License-Identifier: Apache-2.0
"""The workflow that publishes a release. It is checked, not run."""
import subprocess

from helpers.own_names import TOP
from helpers.third_party import from_conda


def test_actionlint_accepts_the_workflow():
    actionlint = from_conda("actionlint", "actionlint=1.7.12") + "/actionlint"
    subprocess.run([actionlint, ".github/workflows/release.yml"], cwd=TOP, timeout=60, check=True)
