/* SPDX-License-Identifier: Apache-2.0
 * placement.h - the scheduler's question: where must this task run to have its data? placement.c has
 * the rules. Pure. */
#ifndef SWARM_MANAGER_VOLUME_PLACEMENT_H
#define SWARM_MANAGER_VOLUME_PLACEMENT_H

#include "common/base/buf.h"
#include "common/rules/task_status.h"
#include "manager/volume/record.h"
#include "manager/volume/tracker.h"

/* What the scheduler knows about one node and the task. The texts are static and continue "node1, which". */
struct volume_fit {
    const char *excluded; /* by the task's constraints or platforms; NULL: it is not */
    bool is_apart; /* if excluded: only by a replicated volume, and not because of a failover */
    bool
        has_failed_over; /* if excluded: only because a replicated volume has failed over from it */
    bool is_displaced;   /* other slots have used up the service's limit there */
    const char *refusal; /* why it cannot take the task now; NULL: it can */
};

struct volume_question {
    const struct view *view;
    const struct view_task *task; /* pending */
    int64_t now_ns;
    /** fit() - examine the existing node with the key @node. */
    void (*fit)(const void *arg, const struct volume_question *q, uint64_t node,
                struct volume_fit *out);
    /** awaits_move() - true if the task has to leave @node, but may run there until @volumes are moved.
     * @refusal is then set to the reason why it could not, apart from the node's state and the constraints. */
    bool (*awaits_move)(const void *arg, const struct volume_question *q,
                        const struct volume_batch *records, const struct view_node *node,
                        const struct local_volumes *volumes, const char **refusal);
    /** allows() - true if @node meets the constraints of @spec, and has one of its platforms. */
    bool (*allows)(const Swarm__V1__TaskSpec *spec, const Swarm__V1__Node *node);
    const void *arg;
};

enum volume_verdict {
    VOLUME_ANYWHERE, /* that volume_answer_allows(); it has no data yet */
    VOLUME_LEAVE,    /* likewise, without its data */
    VOLUME_GO,
    VOLUME_CROWDED, /* wait, unless the task fits in the place of its predecessor */
    VOLUME_WAIT,
};

struct volume_need { /* of one volume */
    const char *name;
    unsigned flags;                  /* enum local_volume_flag */
    const Swarm__V1__Volume *record; /* or NULL */
    const Swarm__V1__VolumeCopy
        *home; /* or the only copy with data, which becomes the home; or NULL */
    const Swarm__V1__VolumeCopy
        *bound;               /* the slot's present home, which it may give up for @home; or NULL */
    bool is_tied;             /* @home has data */
    const char *left;         /* why the task starts without that data: "is down"; or NULL */
    Swarm__V1__Volume *draft; /* owned: @record, if only the nodes list the volume */
};

struct volume_wait {
    enum sw_task_reason reason;
    const struct volume_need *need;
    const char *hostname; /* of the machine that it is for */
    const char *why;      /* continues "node1, which"; or NULL */
    int64_t limit_ns;     /* of swarm.lost-volume; 0: that does not apply */
    const char *target;   /* the hostname of the node that has the task's other data; or NULL */
    const char *lacks; /* the volume that the machine must bind to the folder of @need; or NULL */
};

/* Initialize with {0}. It borrows from the view and the tracker, until either changes. */
struct volume_answer {
    enum volume_verdict verdict;
    uint64_t node;           /* to go to or to wait for; or 0 */
    int64_t retry_ns;        /* when the answer may change by itself; 0: never */
    struct volume_wait wait; /* with VOLUME_CROWDED and VOLUME_WAIT; @need also with VOLUME_GO */
    const Swarm__V1__VolumeMove *move; /* for whose sake it waits, or NULL */
    bool may_release; /* the wait is for homes without data, which volume_answer_release() ends */
    bool
        is_independent; /* its choice of a node does not depend on that of other replicas, and all are allowed */
    bool needs_bound; /* only a node that has the volumes in @volumes.bound is allowed */
    size_t n_copies;  /* that were examined */
    struct volume_question question;
    struct local_volumes volumes;
    struct volume_need *needs; /* one for each of @volumes, and a last one for the group */
};

/** volume_place() - answer @q. The time does not depend on the number of other volumes. Release @out with volume_answer_fini(). */
void volume_place(const struct volume_tracker *t, const struct volume_question *q,
                  struct volume_answer *out);
void volume_answer_fini(struct volume_answer *a);

/** volume_answer_allows() - true if the volumes can get new homes on the node with the key @node: it has no other
 * data under their names, it has those that are bound to a folder, and the other users of the present homes can follow. */
bool volume_answer_allows(const struct volume_answer *a, uint64_t node);
/** volume_answer_refuse() - the task could run on the node with the key @node, but only on nodes like it, which are
 * not allowed. Turn @a into the wait for that. */
void volume_answer_refuse(struct volume_answer *a, uint64_t node);

/** volume_answer_explain() - append the reason why the task is pending. @detail follows the reason why a node is
 * crowded (claims.c). */
void volume_answer_explain(const struct volume_answer *a, const char *detail, struct sw_buf *out);
/** volume_answer_release() - the task can run elsewhere, so have the tasks of its homes without data stopped. This
 * ends the validity of @a (claims.c). */
void volume_answer_release(const struct volume_answer *a, struct volume_tracker *t);
/** volume_answer_bind() - the task waits until another task has stopped. Bind its slot in @t to the homes that it
 * joins, so that a label which excludes their node meanwhile counts as a drain. This ends the validity of @a (claims.c). */
void volume_answer_bind(const struct volume_answer *a, struct volume_tracker *t);
/** volume_answer_apply() - @edit is the task with a node just assigned. Record its homes in the same transaction,
 * and give it its claims and its note. This ends the validity of @a (claims.c). */
void volume_answer_apply(const struct volume_answer *a, struct volume_tracker *t,
                         Swarm__V1__Task *edit);

#endif
