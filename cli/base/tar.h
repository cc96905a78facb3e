/* SPDX-License-Identifier: Apache-2.0
 * tar.h - archives of "cp", piece by piece in both directions. Pure.
 *
 * Written: ustar, with a pax header before an entry that it can't hold. Read: ustar, pax and GNU's
 * long names, as docker's and our daemon send them. By hand, since libarchive wants to pull what
 * libcurl pushes, and would make each start of the command a third slower.
 * Source: POSIX.1-2017 pax, "ustar Interchange Format" and "pax Extended Header". */
#ifndef SWARM_CLI_BASE_TAR_H
#define SWARM_CLI_BASE_TAR_H

#include <stdint.h>

#include "cli/base/mem.h"
#include "common/base/err.h"

#define TAR_BLOCK 512

enum tar_type {
    TAR_FILE = '0',
    TAR_LINK = '1', /* to an entry before */
    TAR_SYMLINK = '2',
    TAR_CHAR = '3',
    TAR_BLOCK_DEVICE = '4',
    TAR_FOLDER = '5',
    TAR_FIFO = '6',
};

struct tar_entry {
    enum tar_type type;
    char *path;
    char *link; /* target of a link */
    uint32_t mode, uid, gid;
    uint32_t major, minor; /* of a device */
    uint64_t size;         /* of a file */
    int64_t mtime_s;
};

void tar_entry_fini(struct tar_entry *e);

/** tar_put() - append the header; @e->size bytes and tar_padding() zeros must follow. */
void tar_put(struct sw_buf *out, const struct tar_entry *e);
size_t tar_padding(uint64_t size);
void tar_put_end(struct sw_buf *out);

struct tar_reader {
    /* Return: 0, or < 0 with @err filled to stop. */
    int (*on_entry)(void *arg, const struct tar_entry *e, struct sw_err *err);
    int (*on_data)(void *arg, const char *data, size_t n, struct sw_err *err);
    int (*on_end)(void *arg, struct sw_err *err); /* of an entry */
    void *arg;

    struct sw_buf pending; /* less than is needed */
    struct sw_buf extra;   /* a pax header or a long name that comes in */
    char extra_type;       /* 0: none */
    struct tar_entry next; /* what pax headers and long names say of the next entry */
    uint64_t left;         /* of the entry's bytes */
    size_t skip;           /* zeros behind them */
    uint32_t given;        /* members of next that count */
    bool busy;             /* between on_entry() and on_end() */
    bool ended;
};

/** tar_push() - take the next bytes. Return: 0; SW_E_PROTOCOL for what is no archive. */
int tar_push(struct tar_reader *r, const char *data, size_t n, struct sw_err *err);
/** tar_close() - nothing follows. Return: 0; SW_E_PROTOCOL when the archive is cut off. */
int tar_close(struct tar_reader *r, struct sw_err *err);
void tar_fini(struct tar_reader *r);

#endif
