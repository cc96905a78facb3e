/* SPDX-License-Identifier: Apache-2.0
 * unpack.h - what swarmd tells swarm-unpack.
 *
 * The program's standard input is a socket (SOCK_SEQPACKET). Each order on it, with the descriptors
 * of its input and its report, is done by a process of its own; the answer is how that one ended,
 * as waitpid(2) has it. The report is frames (frame.h): first READY, last DONE or ERROR. */
#ifndef SWARM_AGENT_UNPACK_UNPACK_H
#define SWARM_AGENT_UNPACK_UNPACK_H

#include <stdint.h>

#include "agent/sandbox/core/userns.h"

enum unpack_job {
    UNPACK_SPLIT,       /* files of a tar, reported as frames; an empty folder, no capabilities */
    UNPACK_INFLATE,     /* the same stream decompressed, as one file "layer"; ditto */
    UNPACK_LAYER,       /* a layer's tar into the folder */
    UNPACK_PLAIN_LAYER, /* the same, without compression and its digest known: not hashed again */
    UNPACK_PACK,        /* the other way: frames in, a tar into a third descriptor; ditto */
    UNPACK_COPY_OUT,    /* files of a container: a folder in, a tar into a third descriptor */
    UNPACK_COPY_IN,     /* a tar into a container: the third is the folder, the fourth its root */
    UNPACK_JOBS
};

enum unpack_flags {
    UNPACK_ONE_MOUNT = 1, /* COPY_OUT: nothing that is mounted inside */
    UNPACK_KEEP_KIND = 2, /* COPY_IN: a folder does not replace a file, nor a file a folder */
    UNPACK_CHOWN = 4,     /* COPY_IN: all files belong to uid and gid */
    UNPACK_DIFF = 8,      /* COPY_OUT: the folder is a layer of overlayfs, the tar becomes one of an
                             image. The fourth descriptor names folders ("a/b", zero-terminated) that
                             hide those of the layers below */
    UNPACK_NO_TIMES = 16, /* COPY_OUT: so that the same files make the same tar */
    UNPACK_NO_OWNERS = 32, /* COPY_OUT: likewise */
    UNPACK_CHMOD =
        64, /* COPY_IN: all files and folders have this mode, or what @as makes of theirs */
    UNPACK_LOOK = 128,    /* COPY_IN: only find out whether it is a tar */
    UNPACK_WITHOUT = 256, /* COPY_OUT: the fourth descriptor names entries ("a/b", zero-terminated)
                              that are left out */
};

struct unpack_order {
    uint32_t job;      /* enum unpack_job */
    uint32_t alive_ms; /* a frame at least this often, while there is progress */
    uint64_t bytes;    /* of all files together */
    uint64_t files;
    char dir[4096]; /* all it sees; exists. Not of COPY_*, which get descriptors */
    uint32_t flags; /* enum unpack_flags */
    uint32_t uid, gid, mode;
    struct userns_map ids; /* COPY_*: it works as the root of such a user namespace */
    char name[256];        /* COPY_OUT: entry of the folder, "." itself, "" all that is in it */
    char as[256];          /* what the tar calls that. COPY_IN: "u=rwX" (chmod.h), "": @mode */
};

#endif
