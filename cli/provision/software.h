/* SPDX-License-Identifier: Apache-2.0
 * software.h - what a node can do, according to its record of the optional programs. Pure.
 *
 * A node is an object of GET /nodes?software=1, and is borrowed. */
#ifndef SWARM_CLI_PROVISION_SOFTWARE_H
#define SWARM_CLI_PROVISION_SOFTWARE_H

#include "cli/base/js.h"
#include "common/base/err.h"

enum software { SOFTWARE_HAPROXY, SOFTWARE_RESTIC, SOFTWARE_DRBD, SOFTWARE_COUNT };
#define SOFTWARE_ALL ((1u << SOFTWARE_COUNT) - 1) /* a set has the bit 1u << enum software */

enum software_state {
    SOFTWARE_USABLE,
    SOFTWARE_UNKNOWN, /* the node or the manager is older, or the program did not tell its version */
    SOFTWARE_MISSING,    /* "node install" can correct that */
    SOFTWARE_UNSUITABLE, /* the version or the running kernel; it cannot */
};

/** software_name() - as in messages, such as "HAProxy". */
const char *software_name(enum software program);
/** software_parse() - add the programs in @text, such as "haproxy,drbd", to @set.
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int software_parse(const char *text, unsigned *set, struct sw_err *err);
/** software_version() - Return: borrowed; "" if it is not known. For DRBD, that of the kernel module. */
const char *software_version(const json_t *node, enum software program);
/** software_check() - @why: unless the program is usable, a clause such as "restic is not installed" is appended.
 * It may contain control characters. May be NULL. */
enum software_state software_check(const json_t *node, enum software program, struct sw_buf *why);
/** software_lacking() - Return: the programs of @set that are missing on @node or not known. */
unsigned software_lacking(const json_t *node, unsigned set);

#endif
