/* SPDX-License-Identifier: Apache-2.0
 * scanner.h - examine places on other threads, and decide when each is due again. Private to the folder.
 *
 * Places are examined one after the other. A thread that takes longer than a second is left running, and
 * the next place is begun, so a file server that does not answer delays only its own paths. */
#ifndef SWARM_AGENT_CLUSTER_MOUNTS_SCANNER_H
#define SWARM_AGENT_CLUSTER_MOUNTS_SCANNER_H

#include "agent/cluster/mounts/place.h"
#include "common/io/timer.h"

#define SCANNER_THREADS_MAX 16 /* paths of the host and named volumes may use all but two */

struct scanner {
    struct uv_loop_s *loop;
    void (*on_done)(void *arg); /* the queue is empty; never called inside a function below */
    void *arg;
    void (*probe)(enum place_kind kind, struct mount_probe *p); /* tests replace it */
    struct write_watch *watch;                                  /* borrowed; may be NULL */

    struct sw_list queue;
    struct sw_list jobs;
    size_t n_jobs;
    size_t n_places;          /* at the last scanner_run() */
    struct scan_job *current; /* the job that the queue waits for, or NULL */
    struct sw_timer next;
};

/** scanner_init() - @loop and @arg are borrowed until scanner_fini(). @on_done runs on the loop
 * thread at the end of each scanner_run(). */
void scanner_init(struct scanner *s, struct uv_loop_s *loop, void (*on_done)(void *arg), void *arg);
/** scanner_fini() - stop waiting for all threads. */
void scanner_fini(struct scanner *s);
/** scanner_run() - examine the places of @table that are due, and then call on_done(). */
void scanner_run(struct scanner *s, const struct sw_map *table);
/** scanner_is_busy() - true between scanner_run() and on_done(). */
bool scanner_is_busy(const struct scanner *s);
/** scanner_forget() - discard the result of the job of @p, if it has one, and make @p due. */
void scanner_forget(struct place *p);
/** scanner_renew() - a task of @p has started or ended: examine it again, as often as a new place. */
void scanner_renew(struct place *p);
/** scanner_note_write() - like scanner_renew(), for a write to @p. These searches are rate limited by their CPU time,
 * because a lock file causes one after the other without ever being found. */
void scanner_note_write(struct place *p);
/** scanner_examine_now() - examine @p outside the queue, unless it has a job or no thread is left. */
void scanner_examine_now(struct scanner *s, struct place *p);

#endif
