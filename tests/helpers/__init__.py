# SPDX-License-Identifier: Apache-2.0
"""What the Python tests and benchmarks share; see README.md."""
