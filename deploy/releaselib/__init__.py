# SPDX-License-Identifier: Apache-2.0
"""The modules of deploy/release. README.md describes a release."""
