# SPDX-License-Identifier: Apache-2.0
"""Tests that are steps of one scenario, such as making a backup, losing the managers and restoring the backup.

Use a fixture when a test needs some objects to exist. Use @step when it continues what another test did to the
module's lab. A step that is selected alone first runs the steps that it depends on; in a complete run nothing
runs twice."""
import functools
import inspect
from typing import Any, Callable

import pytest

Test = Callable[..., None]


def step(*after: Test) -> Callable[[Test], Test]:
    """Declare a step and the steps that it depends on, which cannot be parametrized. Each takes the fixture "lab"."""
    def decorate(test: Test) -> Test:
        @functools.wraps(test)
        def run(request: pytest.FixtureRequest, **fixtures: Any) -> None:
            started = vars(fixtures["lab"]).setdefault("started_steps", set())
            for other in after:
                if other not in started:
                    other(**{name: request.getfixturevalue(name) for name in inspect.signature(other).parameters})
            started.add(run)
            test(**fixtures)

        # pytest reads the signature to find the fixtures of a test.
        names = [*inspect.signature(test).parameters, "request"]
        setattr(run, "__signature__", inspect.Signature([inspect.Parameter(name, inspect.Parameter.KEYWORD_ONLY)
                                                         for name in names]))
        return run
    return decorate
