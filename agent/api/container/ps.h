/* SPDX-License-Identifier: Apache-2.0
 * ps.h - processes as ps(1) shows them, read from /proc, for docker top.
 *
 * Columns, titles and forms are those of procps; what it can show and we can't is refused. */
#ifndef SWARM_AGENT_API_CONTAINER_PS_H
#define SWARM_AGENT_API_CONTAINER_PS_H

#include <jansson.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/base/err.h"

#define PS_COLUMNS_MAX 32

struct ps_column;
struct ps_format {
    const struct ps_column *columns[PS_COLUMNS_MAX];
    size_t n;
};

/**
 * ps_parse() - the options of ps(1), which say what to show of each process
 * @args: "-ef", "aux", "-o pid,args"; NULL or "": "-ef". Those that choose processes are taken and
 *        change nothing
 * Return: 0; SW_E_INVALID, which names the one that isn't known.
 */
int ps_parse(struct ps_format *out, const char *args, struct sw_err *err);

/** ps_titles() - Return: new array. */
json_t *ps_titles(const struct ps_format *f);

struct ps_world {       /* the machine that the processes are on */
    const char *proc;   /* "/proc" */
    const char *passwd; /* "/etc/passwd" */
    int64_t now_s;      /* since 1970 */
    uint64_t up_s;      /* since the machine's start */
    uint64_t memory_kib;
    unsigned ticks; /* of its clock in a second */
};
/** ps_world_now() - this machine. */
void ps_world_now(struct ps_world *w);
/** ps_row() - Return: new array of strings; NULL: there is no such process any more. */
json_t *ps_row(const struct ps_format *f, const struct ps_world *w, pid_t pid);

#endif
