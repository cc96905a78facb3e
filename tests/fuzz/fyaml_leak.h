/* SPDX-License-Identifier: Apache-2.0
 * fyaml_leak.h - for the entries that read YAML.
 *
 * libfyaml 0.7 loses a buffer in fy_atom_format_text() when a scalar has many escapes. Its frames cannot be
 * told apart at a fuzzer's speed, so all that it allocates is left out here. That we free its documents
 * is checked by the unit tests. */
#ifndef SWARM_TESTS_FUZZ_FYAML_LEAK_H
#define SWARM_TESTS_FUZZ_FYAML_LEAK_H

/* NOLINTNEXTLINE(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the sanitizer's name */
const char *__lsan_default_suppressions(void)
{
    return "leak:libfyaml.so\n";
}

#endif
