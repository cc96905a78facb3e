/* SPDX-License-Identifier: Apache-2.0
 * transfer.h - run one end of a volume copy on a thread, and relay its socket to an RPC stream.
 * Private to the folder; loop thread only. */
#ifndef SWARM_AGENT_STORAGE_MOVE_TRANSFER_H
#define SWARM_AGENT_STORAGE_MOVE_TRANSFER_H

#include "agent/volume/copy/copy.h"

struct sw_rpc_stream;
struct transfer; /* opaque */
struct uv_loop_s;

enum transfer_job { TRANSFER_SEND, TRANSFER_CATCH_UP, TRANSFER_FINISH };

struct transfer_options {
    struct uv_loop_s *loop;
    const char *dir;    /* as in struct copy_options; copied */
    char *const *names; /* copied */
    size_t n_names;
    uint64_t move;                       /* as in struct copy_options */
    const Swarm__V1__CopyHello *records; /* for TRANSFER_SEND: only its volumes; copied */
    /** done() - the thread of @job has ended. @err is NULL on success. It may free the transfer. */
    void (*done)(void *arg, enum transfer_job job, const struct sw_err *err);
    void *arg;
};

/** transfer_new() - @stream is owned on success. Release @out with transfer_free(). Return: 0;
 * -errno. */
[[nodiscard]] int transfer_new(struct transfer **out, struct sw_rpc_stream *stream,
                               const struct transfer_options *o, struct sw_err *err);
/** transfer_free() - interrupt @t, which may be NULL, without waiting for its thread. */
void transfer_free(struct transfer *t);

/** transfer_start() - start a job; one at a time. Return: 0, and done() will be called; -errno. */
[[nodiscard]] int transfer_start(struct transfer *t, enum transfer_job job, struct sw_err *err);
/** transfer_interrupt() - end the stream. A running job soon fails with SW_E_UNAVAILABLE. */
void transfer_interrupt(struct transfer *t);

const Swarm__V1__CopyHello *transfer_records(const struct transfer *t); /* borrowed */
bool transfer_is_running(const struct transfer *t);
bool transfer_is_connected(const struct transfer *t);
struct copy_control *transfer_control(struct transfer *t); /* borrowed */

#endif
