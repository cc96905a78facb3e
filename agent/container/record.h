/* SPDX-License-Identifier: Apache-2.0
 * record.h - a row in the node's file for each container. Private to the folder. */
#ifndef SWARM_AGENT_CONTAINER_RECORD_H
#define SWARM_AGENT_CONTAINER_RECORD_H

#include "agent/container/db.h"
#include "swarm/v1/container.pb-c.h"

struct records { /* zeroed: closed */
    sqlite3 *sql;
    sqlite3_stmt *put, *erase, *all;
};

/** records_open() - @sql: borrowed. Return: 0; SW_E_CORRUPT. */
int records_open(struct records *r, sqlite3 *sql, struct sw_err *err);
void records_close(struct records *r);
/** records_put() - in place of an earlier one. Return: 0; < 0: the disk is full, say. */
int records_put(struct records *r, const char *id, const Swarm__V1__ContainerRecord *record);
int records_erase(struct records *r, const char *id);
/** records_each() - @record: owned by the visitor. Return: 0; SW_E_CORRUPT: some can't be read. */
int records_each(struct records *r,
                 void (*visit)(void *arg, const char *id, Swarm__V1__ContainerRecord *record),
                 void *arg, struct sw_err *err);

#endif
