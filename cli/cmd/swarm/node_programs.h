/* SPDX-License-Identifier: Apache-2.0
 * node_programs.h - the optional programs of the nodes: HAProxy, restic and DRBD. A node works without them, so
 * their absence is only a warning. */
#ifndef SWARM_CLI_CMD_SWARM_NODE_PROGRAMS_H
#define SWARM_CLI_CMD_SWARM_NODE_PROGRAMS_H

#include "cli/cmd/command.h"
#include "cli/provision/machine.h"
#include "cli/provision/software.h"

/* clang-format off */
#define NODE_PROGRAMS_OPTION \
    { "without", 0, OPT_LIST, "program", "Do not install this program (\"haproxy\", \"restic\", \"drbd\")", NULL, node_programs_check_option, false }
/* clang-format on */

/** node_programs_check_option() - validate a value of --without.
 * Return: 0, or the error of software_parse(). */
[[nodiscard]] int node_programs_check_option(const char *value, struct sw_err *err);
/** node_programs_wanted() - Return: the set of all programs except those of NODE_PROGRAMS_OPTION. */
unsigned node_programs_wanted(const struct args *args);

/** node_programs_install_set() - install each program of @set that @m lacks. A failure is printed as a warning.
 * Return: 0; SW_E_PRECONDITION, which names those that failed; as machine_step() if the connection fails. */
[[nodiscard]] int node_programs_install_set(struct machine *m, unsigned set, struct sw_err *err);
/** node_programs_needed() - the set for the features that the cluster uses. A worker gets only
 * HAProxy, and only if @labels (KEY=VALUE) let it run the proxy. */
unsigned node_programs_needed(struct cli *cli, bool manager, const struct strv *labels);
/** node_programs_install() - install each program of @set that @m lacks. Every failure is only a warning. */
void node_programs_install(struct machine *m, unsigned set);

/**
 * node_programs_list() - GET /nodes with their records, which follow an installation after some seconds
 * @ids:          borrowed; it waits until these nodes report the programs of @set, or until it is too late for that
 * @installed_ns: when the installation ended; monotonic
 * @out:          returned; release with json_decref()
 *
 * Return: 0; the API's error.
 */
[[nodiscard]] int node_programs_list(struct cli *cli, const struct strv *ids, unsigned set,
                                     int64_t installed_ns, json_t **out, struct sw_err *err);
/** node_programs_describe() - append a line "HOSTNAME: REASON" to @lines if @program is not usable on @node.
 * Return: its state. */
enum software_state node_programs_describe(const json_t *node, enum software program,
                                           struct strv *lines);

/** node_programs_warn() - name the nodes that need HAProxy or restic because of their role and are known to lack a
 * suitable version, on standard error. */
void node_programs_warn(struct cli *cli, enum software program);
/** node_programs_remind() - the same for the features that the cluster uses, after a node was promoted. */
void node_programs_remind(struct cli *cli);

/* node_install.c; see struct command. */
[[nodiscard]] int node_install_run(struct cli *cli, const struct args *args, struct sw_err *err);
extern const struct option node_install_options[];
extern const char node_install_more[];

#endif
