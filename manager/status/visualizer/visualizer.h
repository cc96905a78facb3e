/* SPDX-License-Identifier: Apache-2.0
 * visualizer.h - the page that shows where everything runs, live.
 *
 * Reads the local view, so it serves on every manager, without a leader too. One loop thread.
 * Nothing can be changed through it: only GET and HEAD are answered. */
#ifndef SWARM_MANAGER_STATUS_VISUALIZER_VISUALIZER_H
#define SWARM_MANAGER_STATUS_VISUALIZER_VISUALIZER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "manager/view/view.h"
#include "swarm/v1/dispatcher.pb-c.h"
#include "swarm/v1/local.pb-c.h"

#define VISUALIZER_POLL_MS 5000

struct http_request;
struct sw_turn_queue;
struct uv_loop_s;
struct visualizer; /* opaque */

struct visualizer_options {
    struct uv_loop_s *loop;      /* borrowed */
    struct view *view;           /* borrowed, observed */
    struct sw_turn_queue *turns; /* borrowed for the call, may be NULL; see turn_queue.h */
    const char *address;         /* "127.0.0.1:8080"; port 0: any */
    const char *socket; /* path of a Unix socket to listen on as well, for swarmd; or NULL */
    /* Likewise for viewers with full access, who also get output, labels and the next callback; or NULL. */
    const char *full_socket;
    /** serve_api() - finish @req, which is GET /status or GET /stacks, as the API does. */
    void (*serve_api)(struct http_request *req, void *arg);
    const Swarm__V1__VisualizerSetup *setup; /* as for visualizer_configure() */
    /** poll() - every VISUALIZER_POLL_MS while somebody watches, and when one begins to: time for
     * visualizer_set_usage(). May be NULL. */
    void (*poll)(void *arg);
    /** is_loaded() - while this is false, requests for the state get status 503. May be NULL. */
    bool (*is_loaded)(void *arg);
    void *arg;
};

/**
 * visualizer_new() - listen and serve
 *
 * With a Unix socket, a failure to listen on the TCP address is only logged.
 * Return: 0; -EADDRINUSE and other errno of bind; SW_E_INVALID; -ENOMEM.
 */
[[nodiscard]] int visualizer_new(struct visualizer **out, const struct visualizer_options *o,
                                 struct sw_err *err);
/**
 * visualizer_configure() - set the allowed host names, the password and whether output is shown
 * @v:     may be NULL
 * @setup: copied; NULL for the defaults. If it differs from the current one, all viewers are
 *         disconnected and must authenticate again.
 */
void visualizer_configure(struct visualizer *v, const Swarm__V1__VisualizerSetup *setup);

/* Where the history is saved, and how it is encrypted. The last four members are those of struct
 * consensus_seal; @arg must stay valid until the loop has ended. */
struct visualizer_storage {
    const char *state_dir;
    const char *run_dir;
    uint64_t raft_id; /* of this manager */
    void *arg;
    size_t overhead;
    int (*seal)(void *arg, const uint8_t *ad, size_t ad_len, const uint8_t *in, size_t len,
                uint8_t *out, size_t *out_len, struct sw_err *err);
    int (*open)(void *arg, const uint8_t *ad, size_t ad_len, const uint8_t *in, size_t len,
                uint8_t *out, size_t *out_len, struct sw_err *err);
};
/** visualizer_keep_history() - restore the history that was saved before a restart, and save it from
 * now on. Call it once, before the view is filled; it blocks while it reads the file. Failures are
 * logged. @v may be NULL. @storage: copied. */
void visualizer_keep_history(struct visualizer *v, const struct visualizer_storage *storage);

/** visualizer_set_raft() - Raft ids of this manager and of the leader, 0: unknown. NULL is fine. */
void visualizer_set_raft(struct visualizer *v, uint64_t self, uint64_t leader);
/** visualizer_set_unwritable() - see problems_set_unwritable(). NULL is fine. */
void visualizer_set_unwritable(struct visualizer *v, int64_t since_ms, const char *error);
struct unconfirmed;
/** visualizer_set_unconfirmed() - see feed_set_unconfirmed(). @v may be NULL. */
void visualizer_set_unconfirmed(struct visualizer *v, const struct unconfirmed *u);
/** visualizer_set_usage() - what a node uses; @usage is copied. @v may be NULL. */
void visualizer_set_usage(struct visualizer *v, const Swarm__V1__NodeUsage *usage);
/** visualizer_port() - the TCP port; 0 if it listens only on its Unix socket. */
uint16_t visualizer_port(const struct visualizer *v);
void visualizer_free(struct visualizer *v); /* NULL is fine */

#endif
