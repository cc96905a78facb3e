/* SPDX-License-Identifier: Apache-2.0
 * move_priv.h - declarations shared by the files of agent/storage/move. */
#ifndef SWARM_AGENT_STORAGE_MOVE_MOVE_PRIV_H
#define SWARM_AGENT_STORAGE_MOVE_MOVE_PRIV_H

#include "agent/storage/move/move.h"
#include "agent/volume/move_state.h"
#include "common/base/list.h"
#include "common/io/timer.h"

#define STEP(name) SWARM__V1__VOLUME_MOVE_ORDER__STEP__##name

struct moves {
    struct moves_options o;
    struct sw_list list; /* move.link */
};

struct move {
    struct sw_list link;
    struct moves *all;
    Swarm__V1__VolumeMoveOrder *order; /* its step is NONE if the move is no longer listed */
    struct sw_timer timer;             /* runs the next step */
    int64_t retry_at_ns;               /* by sw_mono_ns(): no step is taken before */

    bool saving;                      /* a change of move_state.h is in progress */
    void (*on_saved)(struct move *m); /* called if it succeeds; may be NULL */
    struct transfer *transfer;

    Swarm__V1__VolumeMoveOrder__Step reached;
    struct sw_err error; /* of the present step; its code is 0 if there is none */
    char waiting[SW_ERR_MSG_MAX];
    Swarm__V1__VolumeMoveReport *reported; /* the last report; NULL: send the next in any case */

    bool freeze_saved; /* source */

    struct sw_rpc_conn *conn; /* target, as are the following */
    struct image_wait *image; /* the image that is being pulled */
    size_t n_images;          /* of the order that the node has */
    unsigned image_failures;
    bool copied; /* the final pass has succeeded */
};

/* ---- move.c ---- */

struct move *move_find(const struct moves *all, uint64_t id); /* NULL: none */
/** move_wake() - take the next step in a later iteration of the loop. */
void move_wake(struct move *m);
/** move_reach() - the ordered step is complete. */
void move_reach(struct move *m);
/** move_wait() - report what the step waits for, and take none for @ms. */
void move_wait(struct move *m, uint64_t ms, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/** move_fail() - retry soon after SW_E_UNAVAILABLE. Any other error is reported, and ends the step
 * unless the move can no longer be aborted. */
void move_fail(struct move *m, const struct sw_err *err);
/** move_save() - enter @stage on disk, then call @on_saved, which may be NULL. */
void move_save(struct move *m, Swarm__V1__VolumeMoveState__Stage stage,
               void (*on_saved)(struct move *m));
/** move_on_saved() - the volume_move_done of a change for which @arg->saving was set. */
void move_on_saved(void *arg, const struct sw_err *err);
Swarm__V1__VolumeMoveState__Stage move_stage(const struct move *m);
/** move_disconnect() - free the transfer and close its connection. */
void move_disconnect(struct move *m);

/* ---- source.c, target.c: one step towards the order; no change is being saved ---- */

void source_serve(struct move *m);
void source_freeze(struct move *m);
void source_remove(struct move *m);
void target_copy(struct move *m);
void target_finish(struct move *m); /* for FINISH and INSTALL */
/** target_forget_image() - stop waiting for the image; its pull continues. */
void target_forget_image(struct move *m);

#endif
