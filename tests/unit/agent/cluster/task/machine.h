/* SPDX-License-Identifier: Apache-2.0
 * machine.h - a task's state machine with an executor that only records the operations. */
#ifndef SWARM_TESTS_UNIT_AGENT_CLUSTER_TASK_MACHINE_H
#define SWARM_TESTS_UNIT_AGENT_CLUSTER_TASK_MACHINE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/cluster/task/task.h"
#include "proto/pb.h"

#define STATE(x) SWARM__V1__TASK_STATE__TASK_##x
#define MS       1000000ll

struct fixture {
    struct task *t;
    Swarm__V1__AssignedTask assigned;
    int64_t now;
    char orders[64];  /* one letter each: p s k r */
    char states[256]; /* "PREPARING READY " */
    char err[600];
    int64_t grace;
};

static inline void add(struct fixture *f, const char *order)
{
    strcat(f->orders, order);
}

static inline void on_prepare(void *arg, struct task *t)
{
    (void)t;
    add(arg, "p");
}

static inline void on_start(void *arg, struct task *t)
{
    (void)t;
    add(arg, "s");
}

static inline void on_stop(void *arg, struct task *t, int64_t grace_ns)
{
    (void)t;
    add(arg, "k");
    ((struct fixture *)arg)->grace = grace_ns;
}

static inline void on_remove(void *arg, struct task *t)
{
    (void)t;
    add(arg, "r");
}

static inline void on_report(void *arg, struct task *t, const Swarm__V1__TaskStatus *s)
{
    struct fixture *f = arg;
    size_t n = strlen(f->states);
    const ProtobufCEnumValue *v =
        protobuf_c_enum_descriptor_get_value(&swarm__v1__task_state__descriptor, (int)s->state);

    (void)t;
    (void)snprintf(f->states + n, sizeof(f->states) - n, "%s ", v->name + 5);
    (void)snprintf(f->err, sizeof(f->err), "%s", s->err);
    if (!s->stopping) /* which keeps the time since when the task runs */
        assert_int_equal(s->timestamp_ns, f->now);
}

static const struct task_exec_ops ops = { on_prepare, on_start, on_stop, on_remove, on_report };

static inline int64_t step(struct fixture *f)
{
    return task_step(f->t, f->now);
}

static inline void desire(struct fixture *f, Swarm__V1__TaskState desired)
{
    f->assigned.desired = desired;
    task_update(f->t, &f->assigned);
    (void)step(f);
}

static inline void begin(struct fixture *f, Swarm__V1__TaskState desired,
                         const struct task_adopt *a)
{
    f->assigned.desired = desired;
    task_free(f->t);
    f->t = task_new(&f->assigned, &ops, f, a);
    assert_non_null(f->t);
    (void)step(f);
}

static inline int setup(void **state)
{
    static struct fixture f;

    memset(&f, 0, sizeof(f));
    f.now = 1000;
    swarm__v1__assigned_task__init(&f.assigned);
    f.assigned.key = 7;
    *state = &f;
    return 0;
}

static inline int teardown(void **state)
{
    struct fixture *f = *state;

    task_free(f->t);
    f->t = NULL;
    return 0;
}

static inline void prepared(struct fixture *f)
{
    task_on_prepared(f->t, 0, NULL);
    (void)step(f);
}

static inline void started(struct fixture *f, bool healthy)
{
    task_on_started(f->t, 0, "c0ffee", 42, healthy, NULL);
    (void)step(f);
}

static inline void stopped(struct fixture *f)
{
    task_on_stopped(f->t, 0, NULL);
    (void)step(f);
}

#endif
