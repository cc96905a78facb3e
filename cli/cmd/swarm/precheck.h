/* SPDX-License-Identifier: Apache-2.0
 * precheck.h - before "init HOST..." and "node add" install anything, test the paths between the machines and what
 * their archives can supply.
 *
 * Only what would make the command fail later is an error. What cannot be tested is assumed to work. */
#ifndef SWARM_CLI_CMD_SWARM_PRECHECK_H
#define SWARM_CLI_CMD_SWARM_PRECHECK_H

#include "cli/cmd/common.h"
#include "cli/provision/machine.h"

struct precheck_host { /* all borrowed */
    const char *destination;
    struct machine *machine; /* NULL: the host is left out */
    const json_t *node;      /* its object in @nodes if it is a member */
    const char *advertise;   /* its --advertise-addr; "" for none */
    bool manager;            /* it is to be one */
    bool only_probes;        /* a member that the user has not named */
    unsigned programs;       /* to install (software.h); those that its archive lacks are removed */
};

struct precheck { /* all borrowed */
    const struct args *args;
    struct precheck_host *hosts;
    size_t n;
    const json_t *nodes; /* as from GET /nodes; NULL if the first host is to create the swarm */
    unsigned data_port;  /* 0 for the default */
};

/** precheck_run() - print all findings together, on standard error. It changes only the machines' package lists.
 * Return: 0, also after warnings; SW_E_PRECONDITION. */
[[nodiscard]] int precheck_run(const struct precheck *p, struct sw_err *err);

#endif
