/* SPDX-License-Identifier: Apache-2.0
 * ps.h - formats processes from /proc as ps(1) does, for docker top.
 *
 * Columns, titles and formats are those of procps. Options and columns that are not implemented are
 * refused. */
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
 * ps_parse() - parse the options of ps(1) into a list of columns
 * @args: "-ef", "aux" or "-o pid,args"; NULL or "" means "-ef". Options that select processes are
 *        accepted and ignored
 *
 * Return: 0; SW_E_INVALID, naming the unknown option or column.
 */
[[nodiscard]] int ps_parse(struct ps_format *out, const char *args, struct sw_err *err);

/** ps_titles() - Return: new array. */
json_t *ps_titles(const struct ps_format *f);

struct ps_world {       /* facts about the host */
    const char *proc;   /* "/proc" */
    const char *passwd; /* "/etc/passwd" */
    int64_t now_s;      /* Unix time */
    uint64_t up_s;      /* uptime */
    uint64_t memory_kib;
    unsigned ticks; /* clock ticks per second */
};
/** ps_world_now() - fill in @w for this host. */
void ps_world_now(struct ps_world *w);
/** ps_row() - Return: a new array of strings; NULL if the process no longer exists. */
json_t *ps_row(const struct ps_format *f, const struct ps_world *w, pid_t pid);

#endif
