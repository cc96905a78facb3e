/* SPDX-License-Identifier: Apache-2.0
 * copy.h - copy volumes to another node in passes, while containers write to them.
 *
 * The sender and the receiver are joined by a stream socket, and neither trusts the other. Every
 * function blocks and is meant for a thread of its own. To interrupt one, set copy_control.cancel
 * and close the other end of its socket.
 *
 * SW_E_UNAVAILABLE means that the connection ended or the copy was cancelled. A new sender and
 * receiver then continue with the files that the target already has. */
#ifndef SWARM_AGENT_VOLUME_COPY_COPY_H
#define SWARM_AGENT_VOLUME_COPY_COPY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "swarm/v1/volume_copy.pb-c.h"

/* Shared between the thread that copies and its owner. */
struct copy_control {
    atomic_bool cancel;
    atomic_bool frozen;              /* sender: no container can write, so a final pass may run */
    atomic_uint pass;                /* receiver: the number of the present pass, from 1 */
    _Atomic uint64_t examined_bytes; /* receiver: how far that pass has come */
    _Atomic uint64_t total_bytes;    /* receiver: the size of the volumes, as last known */
};

struct copy_options { /* all borrowed */
    int socket;
    struct copy_control *control;
    const char *dir; /* the files of a volume are in @dir/NAME/_data */
    char *const *names;
    size_t n_names;
    uint64_t move; /* receiver: for VolumeIdentity.move */
};

/**
 * copy_send() - run the passes that the receiver asks for, until the connection ends
 * @volumes: borrowed; one for each name
 *
 * Return: SW_E_UNAVAILABLE; SW_E_PROTOCOL; SW_E_UNSUPPORTED for a tree that is too deep or contains
 * a mount point; SW_E_EXHAUSTED if it has too many files; -errno.
 */
[[nodiscard]] int copy_send(const struct copy_options *o, Swarm__V1__CopyVolume **volumes,
                            struct sw_err *err);

struct copy_receiver; /* opaque; one thread at a time */

/**
 * copy_receiver_new() - create the volumes below @o->dir, and tell the sender what they contain
 * @out: returned; release with copy_receiver_free()
 * @o:   copied; its members must outlive the receiver, and nobody else may write to @o->dir
 *
 * Return: 0; SW_E_UNAVAILABLE; SW_E_PROTOCOL; -ENOSPC if the volumes would not fit; -errno.
 */
[[nodiscard]] int copy_receiver_new(struct copy_receiver **out, const struct copy_options *o,
                                    struct sw_err *err);
void copy_receiver_free(struct copy_receiver *r);

struct copy_result {
    uint64_t data_bytes; /* file contents that were transferred */
    uint64_t unsettled;  /* final pass: entries that a process has changed or could still change */
};

/**
 * copy_receiver_pass() - run one pass, verify the copy and sync it to disk
 * @final: the source is frozen. If @out->unsettled is 0, the copy then equals the source.
 *
 * After an error, the receiver can only be freed.
 *
 * Return: 0; SW_E_UNAVAILABLE; SW_E_PROTOCOL; SW_E_CORRUPT if the verification fails; -ENOSPC before
 * the disk is full; SW_E_EXHAUSTED; -errno.
 */
[[nodiscard]] int copy_receiver_pass(struct copy_receiver *r, bool final, struct copy_result *out,
                                     struct sw_err *err);

/** copy_receiver_catch_up() - run passes until another one would not shorten the final pass.
 * Return: as copy_receiver_pass(). */
[[nodiscard]] int copy_receiver_catch_up(struct copy_receiver *r, struct sw_err *err);

/** copy_receiver_finish() - run final passes until the copy equals the source. Return: as
 * copy_receiver_pass(); SW_E_CONFLICT if a process keeps using the frozen source. */
[[nodiscard]] int copy_receiver_finish(struct copy_receiver *r, struct sw_err *err);

#endif
