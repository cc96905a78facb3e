/* SPDX-License-Identifier: Apache-2.0
 * placement.h - the scheduler's question: where must this task run to have its data? placement.c has
 * the rules. Pure. */
#ifndef SWARM_MANAGER_VOLUME_PLACEMENT_H
#define SWARM_MANAGER_VOLUME_PLACEMENT_H

#include "common/base/buf.h"
#include "manager/volume/record.h"
#include "manager/volume/tracker.h"

#define VOLUME_ADVICE_MOVE "run \"swarm volume move\", which takes only named volumes along"

/* What the scheduler knows about one node and the task. The texts are static and continue "node1, which". */
struct volume_fit {
    const char *excluded; /* by the task's constraints or platforms; NULL: it is not */
    bool allowed_later;   /* if excluded: the service's current specification allows the node */
    bool is_apart; /* if excluded: only by a replicated volume, and not because of a failover */
    bool
        has_failed_over; /* if excluded: only because a replicated volume has failed over from it */
    const char *displaced;         /* other slots have used up the service's limit there; or NULL */
    const char *refusal;           /* why it cannot take the task now; NULL: it can */
    const char *refusal_if_active; /* likewise, whatever its state and availability */
    bool has_failed;               /* a task of the service failed there recently */
    uint32_t n_tasks;
};

struct volume_question {
    const struct view *view;
    const struct view_task *task; /* pending */
    int64_t now_ns;
    /** fit(), has_replica() - examine the existing node with the key @node. */
    void (*fit)(const void *arg, const struct volume_question *q, uint64_t node,
                struct volume_fit *out);
    /** awaits_move() - true if the task has to leave @node, but may run there until @volumes are moved.
     * @refusal is then set as volume_fit.refusal_if_active is, but for a restart without the constraints. */
    bool (*awaits_move)(const void *arg, const struct volume_question *q,
                        const struct volume_batch *records, const struct view_node *node,
                        const struct local_volumes *volumes, const char **refusal);
    bool (*has_replica)(const void *arg, uint64_t node);
    const void *arg;
};

/** volume_question_fit() - the result of q->fit() for @node, which may have been removed. */
static inline struct volume_fit volume_question_fit(const struct volume_question *q, uint64_t node)
{
    struct volume_fit fit = { .refusal = "was removed" };

    if (view_node(q->view, node) != NULL)
        q->fit(q->arg, q, node, &fit);
    return fit;
}

enum volume_verdict {
    VOLUME_ANYWHERE, /* it has no data yet */
    VOLUME_LEAVE,    /* anywhere, without its data */
    VOLUME_GO,
    VOLUME_CROWDED, /* wait, unless the task fits in the place of its predecessor */
    VOLUME_WAIT,
};

struct volume_need { /* of one volume */
    const char *name;
    const Swarm__V1__Volume *record;   /* or NULL */
    const Swarm__V1__VolumeCopy *copy; /* NULL if no copy is wanted, or the volume has no record */
    uint64_t node;                     /* of the wanted copy; 0: none, or it is lost */
    const char *hostname;              /* NULL if no copy is wanted */
    bool is_bound;                     /* it is the slot's current copy */
    bool was_written;   /* the slot has run with it, which only the node's list of writers shows */
    bool is_unreported; /* after a restore, @hostname or another machine may have its data */
    bool must_exist;
    enum volume_verdict verdict;
    const char
        *why; /* the task cannot go there: "is down"; NULL if it waits for no particular node */
    int64_t wait_ns;    /* the policy that makes it wait; 0: there is another cause */
    const char *advice; /* or NULL */
};

/* Initialize with {0}. It borrows from the view and the tracker, until either changes. */
struct volume_answer {
    enum volume_verdict verdict;
    uint64_t
        node; /* to go to or to wait for; with VOLUME_LEAVE, one that should be preferred; or 0 */
    int64_t retry_ns;                  /* when the answer may change by itself; 0: never */
    const struct volume_need *cause;   /* NULL with VOLUME_ANYWHERE */
    const Swarm__V1__VolumeMove *move; /* for whose sake it waits, or NULL */
    bool
        awaits_report; /* it may leave a project volume, unless the tasks there write to it while they stop */
    size_t n_copies;      /* that were examined */
    const char *folder;   /* a preferred folder that the slot has used, or NULL */
    uint64_t folder_node; /* has it; the task goes there if it can, unless @node is set. 0: none */
    struct local_volumes volumes;
    struct volume_need *needs; /* one for each of @volumes, and a last one for the group */
};

/** volume_place() - answer @q. The time does not depend on the number of other volumes. Release @out with volume_answer_fini(). */
void volume_place(const struct volume_tracker *t, const struct volume_question *q,
                  struct volume_answer *out);
void volume_answer_fini(struct volume_answer *a);

/** volume_answer_explain() - append the reason why the task is pending (claims.c). */
void volume_answer_explain(const struct volume_answer *a, struct sw_buf *out);
/** volume_answer_defer() - @task stays pending. In a restored cluster, bind its slot in @t to the copies that it has
 * written to, so that moves, choices and other services take it into account. Afterwards, the records and copies
 * in @a are no longer valid (claims.c). */
void volume_answer_defer(const struct volume_answer *a, struct volume_tracker *t,
                         const struct view_task *task);
/** volume_answer_bind() - @task waits until another task has stopped. Bind its slot in @t to the current copies that it
 * needs, so that a label which excludes their node meanwhile counts as a drain. This ends the validity of @a (claims.c). */
void volume_answer_bind(const struct volume_answer *a, struct volume_tracker *t,
                        const struct view_task *task);
/** volume_answer_apply() - give @edit, which is @task with a node just assigned, its claims and its note,
 * and record them in @t. This ends the validity of @a (claims.c). */
void volume_answer_apply(const struct volume_answer *a, struct volume_tracker *t,
                         const struct view_task *task, Swarm__V1__Task *edit);

struct volume_group_search { /* all borrowed */
    const struct volume_question *q;
    const struct volume_batch *records;
    const struct volume_holders *holders;
    const struct sw_strs *names; /* the volumes of the group and of the task */
    uint64_t former;             /* the node on which the slot has last used them, or 0 */
};

/** volume_group_choose() - set name, record, copy, node and is_bound of @best. The caller decides whether the
 * task can go there now (group.c). Return: false if there is no such copy; @best is then unchanged. */
bool volume_group_choose(const struct volume_group_search *s, struct volume_need *best);

#endif
