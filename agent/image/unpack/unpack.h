/* SPDX-License-Identifier: Apache-2.0
 * unpack.h - what swarmd tells swarm-unpack.
 *
 * The program's standard input is a socket (SOCK_SEQPACKET). Each order on it, with the descriptors
 * of its input and its report, is done by a process of its own; the answer is how that one ended,
 * as waitpid(2) has it. The report is frames (frame.h): first READY, last DONE or ERROR. */
#ifndef SWARM_AGENT_IMAGE_UNPACK_UNPACK_H
#define SWARM_AGENT_IMAGE_UNPACK_UNPACK_H

#include <stdint.h>

#include "agent/sandbox/core/userns.h"

enum unpack_job {
    UNPACK_SPLIT,       /* files of a tar, reported as frames; an empty folder, no capabilities */
    UNPACK_INFLATE,     /* the same stream decompressed, as one file "layer"; ditto */
    UNPACK_LAYER,       /* a layer's tar into the folder */
    UNPACK_PLAIN_LAYER, /* the same, without compression and its digest known: not hashed again */
    UNPACK_PACK,        /* the other way: frames in, a tar into a third descriptor; ditto */
    UNPACK_COPY_OUT,    /* a container's files: a directory in, a tar out on the third descriptor */
    UNPACK_COPY_IN,     /* a tar into a container: descriptor three is the target, four the root */
    UNPACK_VOLUME_OUT,  /* the directory as a pax archive without its end, on descriptor three */
    UNPACK_VOLUME_IN,   /* a complete tar into the directory, which is empty */
    UNPACK_VOLUME_LIST, /* a tar in, struct unpack_listed out on descriptor three; no capabilities */
    UNPACK_JOBS
};

enum unpack_flags {
    UNPACK_ONE_MOUNT = 1, /* COPY_OUT: do not descend into other mounts */
    UNPACK_KEEP_KIND = 2, /* COPY_IN: never replace a directory with a file or vice versa */
    UNPACK_CHOWN = 4,     /* COPY_IN: all files are owned by @uid and @gid */
    /* COPY_OUT: convert an overlayfs upper directory into an image layer. The fourth descriptor
     * lists the opaque directories ("a/b", NUL-terminated). */
    UNPACK_DIFF = 8,
    UNPACK_NO_TIMES = 16,  /* COPY_OUT: omit timestamps, for a reproducible tar */
    UNPACK_NO_OWNERS = 32, /* COPY_OUT: set all owners to root, for the same reason */
    UNPACK_CHMOD = 64,     /* COPY_IN: set every mode to @mode, or apply the symbolic mode @as */
    UNPACK_LOOK = 128,     /* COPY_IN: only check whether the input is a tar */
    /* COPY_OUT: the fourth descriptor lists entries to exclude ("a/b", NUL-terminated) */
    UNPACK_WITHOUT = 256,
    UNPACK_RECURSIVE = 512, /* VOLUME_LIST: also the entries of subdirectories */
    UNPACK_NO_LINKS = 1024, /* VOLUME_OUT: fail unless @dir is a canonical path */
    UNPACK_COMPACT = 2048,  /* VOLUME_OUT: the archive is for VOLUME_IN; see struct pax_entry */
};

#define UNPACK_LIST_MAX_BYTES (1 << 19)

/* One entry of VOLUME_LIST, followed by its path. A last one without a path says that some were left out. */
struct unpack_listed {
    int64_t size, mtime_s;
    uint32_t mode; /* as st_mode; a hard link has no type */
    uint32_t uid, gid;
    uint32_t path_len;
};

struct unpack_order {
    uint32_t job;      /* enum unpack_job */
    uint32_t alive_ms; /* a frame at least this often, while there is progress */
    uint64_t bytes;    /* of all files together */
    uint64_t files;
    char dir[4096]; /* the job's root; must exist. COPY_* jobs use descriptors instead */
    uint32_t flags; /* enum unpack_flags */
    uint32_t uid, gid, mode;
    struct userns_map ids; /* COPY_*: run as root of a user namespace with these mappings */
    /* COPY_OUT: an entry of the directory; "." for itself; "" for its content. VOLUME_IN, VOLUME_LIST:
     * the only file or directory to take, as a clean relative path; "" for all. VOLUME_OUT: a list
     * for copies_mount(), or "" */
    /* COPY_IN: lines with the paths of absent mounts, in which no file may be created. */
    char name[1024];
    /* COPY_OUT: the entry's name in the tar. COPY_IN: a symbolic mode (chmod.h), or "" to use
     * @mode */
    char as[256];
};

#endif
