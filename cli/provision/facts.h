/* SPDX-License-Identifier: Apache-2.0
 * facts.h - what the step "facts" of deploy/install reports about a machine. Pure. */
#ifndef SWARM_CLI_PROVISION_FACTS_H
#define SWARM_CLI_PROVISION_FACTS_H

#include <stdbool.h>
#include <stdint.h>

#include "cli/base/mem.h"
#include "common/base/err.h"

#define FACT_MAX 96

struct facts {             /* a text that is not known is "" */
    char system[FACT_MAX]; /* "Debian GNU/Linux 12 (bookworm)" */
    char hostname[FACT_MAX];
    char kernel[FACT_MAX];   /* "6.1.0-18-amd64" */
    char arch[FACT_MAX];     /* as dpkg names it */
    char format[FACT_MAX];   /* of its packages: "deb", "rpm" or "tar" */
    char package[FACT_MAX];  /* version of the installed package swarmd */
    char version[FACT_MAX];  /* version of the running swarmd */
    char state[FACT_MAX];    /* the API's LocalNodeState, or "stopped" */
    char node[FACT_MAX];     /* node ID */
    char instance[FACT_MAX]; /* equal only for two logins to the same machine */
    bool manager;
    bool docker;     /* dockerd is installed */
    bool unpackaged; /* swarmd was installed without the package */
    int64_t time_s;  /* its clock, in seconds since 1970 */
};

/** facts_parse() - read "key=value" lines. Other lines are ignored, because a login script may
 * print anything. Long values are truncated, and bytes other than printable ASCII become "?".
 * Return: 0; SW_E_PROTOCOL if the architecture, the state or the time is missing. */
[[nodiscard]] int facts_parse(const char *text, struct facts *out, struct sw_err *err);

/** facts_parse_release() - read the output of the step "release-check" in the same way.
 * Return: 0; SW_E_NOT_FOUND, with the machine's reason, if it could not download the list of
 * checksums; SW_E_PROTOCOL. */
[[nodiscard]] int facts_parse_release(const char *text, char version[FACT_MAX], struct sw_err *err);

/** facts_values() - append to @values the rest of each line of @text that begins with @prefix. They may contain
 * control characters. */
void facts_values(const char *text, const char *prefix, struct strv *values);

#define FACTS_MEMBER 1

/** facts_may_join() - decide whether the machine can be added to a swarm.
 * @listed: the swarm has a node with the machine's node ID
 * Return: 0; FACTS_MEMBER if it has already joined; SW_E_PRECONDITION with the remedy. */
[[nodiscard]] int facts_may_join(const struct facts *f, bool listed, struct sw_err *err);

/** facts_may_join_new() - likewise for a swarm that "init" has yet to create on its first host.
 * Return: 0; SW_E_PRECONDITION with the remedy. */
[[nodiscard]] int facts_may_join_new(const struct facts *f, struct sw_err *err);

/** facts_may_init() - decide whether the machine can create a swarm.
 * Return: 0; FACTS_MEMBER if it is already a manager; SW_E_PRECONDITION with the remedy. */
[[nodiscard]] int facts_may_init(const struct facts *f, struct sw_err *err);

/** facts_check_identity() - check that the machine is the node @id. If its swarmd does not run, only
 * the @hostname can be compared. Return: 0; SW_E_PRECONDITION. */
[[nodiscard]] int facts_check_identity(const struct facts *f, const char *id, const char *hostname,
                                       struct sw_err *err);

/** facts_check_deb() - check that the machine can install a .deb.
 * Return: 0; SW_E_NOT_FOUND with the remedy. */
[[nodiscard]] int facts_check_deb(const struct facts *f, struct sw_err *err);

/** facts_check_clock() - compare the machine's clock with that of @other, such as "the manager".
 * @other_s: that clock at about the time of the report, in seconds since 1970
 * Return: 0; SW_E_PRECONDITION if they differ by more than a minute. */
[[nodiscard]] int facts_check_clock(const struct facts *f, int64_t other_s, const char *other,
                                    struct sw_err *err);

#endif
