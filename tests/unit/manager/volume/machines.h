/* SPDX-License-Identifier: Apache-2.0
 * machines.h - model machines with disks, for the nodes of fixture.h.
 *
 * A machine checks claims, stores tokens and reports its volumes as a node does. Its disk outlasts its
 * membership and a restore of the state. The content of a volume is one text. Machines are numbered from 0,
 * and a function that changes anything runs the cluster until it is at rest, unless its comment says otherwise. */
#ifndef SWARM_TESTS_UNIT_MANAGER_VOLUME_MACHINES_H
#define SWARM_TESTS_UNIT_MANAGER_VOLUME_MACHINES_H

#include "common/base/macro.h"
#include "common/rules/task_status.h"
#include "tests/unit/manager/volume/fixture.h"

#define M(fn)           cmocka_unit_test_setup_teardown(fn, machines_setup, machines_teardown)
#define REASON(x)       SW_REASON_VOLUME_##x
#define AVAILABILITY(x) SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_##x
#define NOWHERE         (-1)
#define LOST            "swarm.lost-volume"
#define DRAIN           "swarm.drain-volume"
#define BOUND           "bound" /* a volume that stands for FOLDER on the machines that have it */
#define LOGS            "/var/log/app" /* a mount there can stand in for that at /data */
#define FOLDER          "/srv/db"

/* What a service has at /data. */
enum kind { NAMED, PROJECT, BIND, SOURCELESS, IMAGE, READ_ONLY };

/* Entries for tests that get a kind: any with data, or those that tie only once they are written. */
#define WITH(k, fn)                                                                                \
    {                                                                                              \
#fn "(" #k ")", fn, machines_setup, machines_teardown, &(enum kind)                        \
        {                                                                                          \
            k                                                                                      \
        }                                                                                          \
    }
#define LATE_KINDS(fn) WITH(PROJECT, fn), WITH(BIND, fn), WITH(SOURCELESS, fn), WITH(IMAGE, fn)
#define ALL_KINDS(fn)  WITH(NAMED, fn), LATE_KINDS(fn)

static inline enum kind kind_of(void **state)
{
    return *(enum kind *)*state;
}

/** volume_of() - the name of that volume for the first slot of the service "db". */
static inline const char *volume_of(enum kind kind)
{
    return kind == BIND ? FOLDER : kind == SOURCELESS || kind == IMAGE ? "db.data.1" : "data";
}

struct disk_volume {
    char name[32]; /* "": a free entry; a path: a folder */
    char text[32];
    Swarm__V1__VolumeIdentity *identity; /* NULL for a folder */
    char service[16]; /* of a folder: that of its last task with a token, and that token */
    uint64_t token;
};

struct machine {
    struct disk_volume disk[6];
    uint64_t removed_id;
    bool is_off;
    bool has_bound;
    bool is_clone;       /* of machine 0, whose ID it has */
    bool delays_reports; /* it sends the statuses of tasks, but not its description */
    bool delays_starts, delays_stops;
    bool rejects_tasks; /* as if it could not pull the image */
};

extern struct machine machines[3];

int machines_setup(void **state);
int machines_teardown(void **state);
void elapse(int64_t seconds);

/* ---- services ---- */

/** with() - add a mount at /@name. @name is also that of the volume, for the kinds that have one. */
Swarm__V1__Service *with(Swarm__V1__Service *s, enum kind kind, const char *name);
/** service() - one with @replicas that has @kind at /data. */
Swarm__V1__Service *service(const char *name, uint64_t replicas, enum kind kind);
Swarm__V1__Service *labeled(Swarm__V1__Service *s, const char *key, const char *value);
/** only_on() - replace the constraints. */
Swarm__V1__Service *only_on(Swarm__V1__Service *s, int machine);
/** one_per_node() - ask to spread the replicas. */
Swarm__V1__Service *one_per_node(Swarm__V1__Service *s);
uint64_t deploy(Swarm__V1__Service *s);
/** deploy_db() - one replica, which runs on machine 0 and has written "rows". @lost may be NULL. */
uint64_t deploy_db(enum kind kind, const char *lost);
void update(Swarm__V1__Service *edited);
void set_replicas(uint64_t service, uint64_t replicas);
/** end_task() - it exits by itself. */
void end_task(uint64_t service, uint64_t slot, Swarm__V1__TaskState state);
/** task_writes() - append to /data of the slot's oldest task that runs. The cluster does not run. */
void task_writes(uint64_t service, uint64_t slot, const char *text);

/* ---- machines ---- */

/** on_disk() - the volume or folder @name, or NULL. */
struct disk_volume *on_disk(int machine, const char *name);
/** create_volume() - as "volume create" if @text is "", and otherwise as an import. */
void create_volume(int machine, const char *name, const char *text);
/** delete_volume() - by "volume rm", or else behind the node's back. */
void delete_volume(int machine, const char *name, bool by_command);
/** crowd() - load the machine, so that the scheduler prefers the others. */
void crowd(int machine);
void set_availability(int machine, Swarm__V1__NodeAvailability availability);
void switch_off(int machine);
/** switch_on() - it joins again if its node was removed. */
void switch_on(int machine);
void remove_node(int machine);
/** join_again() - the machine leaves, and its join is committed. It has no session yet, and the cluster does not run.
 * @is_copy: it has taken a new identity since it last joined */
void join_again(int machine, bool is_copy);

/* ---- the cluster ---- */

/** use_copy() - "volume use". @from may be NULL. Return: as volume_use(). */
int use_copy(int machine, const char *name, const char *from, bool empty);
void back_up_state(void);
/** restore_state() - afterwards all machines are off, but their nodes are not yet known to be down. */
void restore_state(void);

/* ---- questions ---- */

/** runs_on() - the machine on which the slot's newest task runs, or NOWHERE. */
int runs_on(uint64_t service, uint64_t slot);
/** task_reads() - what that task has at /data. */
const char *task_reads(uint64_t service, uint64_t slot);
/** copy_state() - as volume_copy_state(), or "none". */
const char *copy_state(int machine, const char *name);
/** wait_has() - true if the newest task of the slot waits for @reason with a text that
 * names @machine and @command. Otherwise it prints what the task does. */
bool wait_has(uint64_t service, uint64_t slot, enum sw_task_reason reason, int machine,
              const char *command);

#define assert_waits(...) assert_true(wait_has(__VA_ARGS__))
#define assert_runs(service, slot, machine, text)                                                  \
    do {                                                                                           \
        assert_int_equal(runs_on(service, slot), machine);                                         \
        assert_string_equal(task_reads(service, slot), text);                                      \
    } while (0)

#endif
