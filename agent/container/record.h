/* SPDX-License-Identifier: Apache-2.0
 * record.h - the table "containers" of the node's database, with one record for each container.
 * Private to the folder and to the migration. */
#ifndef SWARM_AGENT_CONTAINER_RECORD_H
#define SWARM_AGENT_CONTAINER_RECORD_H

#include "agent/container/db.h"
#include "swarm/v1/container.pb-c.h"

struct records { /* a zeroed struct is closed */
    sqlite3 *sql;
    sqlite3_stmt *put, *erase, *all;
};

/** records_open() - @sql: borrowed. Return: 0; SW_E_CORRUPT. */
[[nodiscard]] int records_open(struct records *r, sqlite3 *sql, struct sw_err *err);
void records_close(struct records *r);
/** records_put() - insert or replace a record. Return: 0; < 0, for example on a full disk. */
[[nodiscard]] int records_put(struct records *r, const char *id,
                              const Swarm__V1__ContainerRecord *record);
[[nodiscard]] int records_erase(struct records *r, const char *id);
/** records_each() - visit the readable records. @record: owned by the visitor. Return: 0;
 * SW_E_CORRUPT if some are unreadable. */
[[nodiscard]] int records_each(struct records *r,
                               void (*visit)(void *arg, const char *id,
                                             Swarm__V1__ContainerRecord *record),
                               void *arg, struct sw_err *err);

#endif
