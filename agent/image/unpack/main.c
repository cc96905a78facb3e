/* SPDX-License-Identifier: Apache-2.0
 * main.c - swarm-unpack: takes orders, has each done by a confined process.
 *
 * It lives as long as one operation of swarmd, which may have many layers: to load libarchive anew
 * for each would take longer than a small one. What reads archives is forked from here, where there
 * are no other threads. This process itself never sees a byte of an archive. */
#include <errno.h>
#include <iconv.h>
#include <langinfo.h>
#include <locale.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>
#include <wchar.h>

#include "agent/image/unpack/confine.h"
#include "agent/image/unpack/frame.h"
#include "agent/image/unpack/jobs.h"
#include "agent/image/unpack/unpack.h"
#include "common/base/user_ns.h"
#include "common/base/version.h"
#include "common/io/unixsock.h"

static const char usage[] = "Usage: swarm-unpack [OPTION]\n\n"
                            "Reads archives that nobody vouches for, with next to no rights. "
                            "Started by swarmd, which gives\n"
                            "its orders by a socket as standard input.\n\n"
                            "Options:\n"
                            "  -h, --help                  Print this help and exit\n"
                            "      --version               Print the version and exit\n";

static int do_job(const struct unpack_order *o, int parent)
{
    struct confine_options rights = {
        .dir = o->dir,
        .no_links = (o->flags & UNPACK_NO_LINKS) != 0,
        .copies = o->job == UNPACK_VOLUME_OUT && o->name[0] != '\0' ? o->name : NULL,
        .make_files = o->job == UNPACK_LAYER || o->job == UNPACK_PLAIN_LAYER ||
                      o->job == UNPACK_COPY_IN || o->job == UNPACK_VOLUME_IN,
        .read_files = o->job == UNPACK_COPY_OUT || o->job == UNPACK_VOLUME_OUT,
        .all_xattrs = o->job == UNPACK_VOLUME_OUT || o->job == UNPACK_VOLUME_IN,
        .root = o->job == UNPACK_COPY_IN    ? JOB_ROOT
                : o->job == UNPACK_COPY_OUT ? 0
                                            : -1,
        .cwd = o->job == UNPACK_COPY_IN ? JOB_OUT : 0,
        .file_bytes = o->bytes,
        .parent = parent,
        .ids = o->ids,
    };
    struct job_limits limits = { o->bytes, o->files, (int)o->alive_ms };
    struct job_copy copy = { .one_mount = (o->flags & UNPACK_ONE_MOUNT) != 0,
                             .keep_kind = (o->flags & UNPACK_KEEP_KIND) != 0,
                             .chown = (o->flags & UNPACK_CHOWN) != 0,
                             .diff = (o->flags & UNPACK_DIFF) != 0,
                             .without = (o->flags & UNPACK_WITHOUT) != 0,
                             .no_times = (o->flags & UNPACK_NO_TIMES) != 0,
                             .no_owners = (o->flags & UNPACK_NO_OWNERS) != 0,
                             .chmod = (o->flags & UNPACK_CHMOD) != 0,
                             .look = (o->flags & UNPACK_LOOK) != 0,
                             .mode = o->mode,
                             .uid = o->uid,
                             .gid = o->gid,
                             .name = o->name,
                             .as = o->as };

    if (o->job != UNPACK_PACK && o->job != UNPACK_COPY_OUT)
        (void)setlocale(LC_CTYPE, "C"); /* see load_locale() */
    if (confine(&rights) != 0 || frame_write(1, FRAME_READY, NULL, 0) < 0)
        return 1;
    switch ((enum unpack_job)o->job) {
    case UNPACK_SPLIT:
        return job_split(&limits);
    case UNPACK_INFLATE:
        return job_inflate(&limits);
    case UNPACK_LAYER:
    case UNPACK_PLAIN_LAYER:
        return job_layer(&limits, o->job == UNPACK_PLAIN_LAYER);
    case UNPACK_PACK:
        return job_pack();
    case UNPACK_COPY_OUT:
        return job_copy_out(&copy);
    case UNPACK_COPY_IN:
        return job_copy_in(&limits, &copy);
    case UNPACK_VOLUME_OUT:
        return job_volume_out((o->flags & UNPACK_COMPACT) != 0);
    case UNPACK_VOLUME_IN:
        return job_volume_in(&limits, o->name);
    case UNPACK_VOLUME_LIST:
        return job_volume_list(&limits, o->name, (o->flags & UNPACK_RECURSIVE) != 0);
    case UNPACK_JOBS:
        break;
    }
    return job_fail("no such job");
}

/* Moves @fds to descriptors 0, 1 and, if there are more, JOB_OUT and JOB_ROOT. @fds are ascending
 * and above 2, since 0 to 2 are in use, so no dup2() overwrites one that is still needed. */
static int take_descriptors(const int *fds, size_t n)
{
    static const int places[] = { 0, 1, JOB_OUT, JOB_ROOT };

    for (size_t i = 0; i < n; i++)
        if (dup2(fds[i], places[i]) < 0)
            return -1;
    return (int)syscall(SYS_close_range, n > 2 ? (unsigned)n + 1u : 3u, ~0u, 0u);
}

/* Return: as waitpid(2) has it, or -1. */
static int run(const struct unpack_order *o, const int *fds, size_t n)
{
    int parent = getpid();
    int status = -1;
    pid_t pid = fork();

    if (pid == 0) /* nothing that exit(3) does is allowed then */
        _exit(take_descriptors(fds, n) < 0 ? 1 : do_job(o, parent));
    for (size_t i = 0; i < n; i++)
        close(fds[i]); /* the job's alone: who reads or writes the other ends sees it go */
    while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR)
        continue;
    return status;
}

/* File names must keep their bytes. libarchive writes them unchanged in a UTF-8 locale, but when it
 * reads them it normalizes them to NFC. In the C locale the conversion of a name that is not ASCII
 * fails instead, and libarchive falls back to the original bytes.
 *
 * libc loads its converters on first use. That must happen here, because a job has no files, or
 * only those of a container. The converter stays open for that reason. */
static void load_locale(void)
{
    static iconv_t to_ascii;
    wchar_t c;

    if (to_ascii == NULL)
        to_ascii = iconv_open(nl_langinfo(CODESET), "UTF-8");
    (void)mbrtowc(&c, "a", 1, NULL);
    (void)setlocale(LC_CTYPE, "C.UTF-8");
    (void)mbrtowc(&c, "a", 1, NULL);
}

static int serve(void)
{
    struct unpack_order order;
    int fds[SW_UNIX_FDS_MAX];
    size_t n;
    ssize_t r;

    (void)prctl(PR_SET_PDEATHSIG, SIGKILL); /* had swarmd ended before, the socket says so */
    sw_user_ns_detect();
    load_locale();
    while ((r = sw_unix_recv(0, &order, sizeof(order), fds, &n)) > 0) {
        struct iovec answer;
        int status;

        if (r != sizeof(order) || n < 2 || n > 4 || order.dir[sizeof(order.dir) - 1] != '\0' ||
            order.name[sizeof(order.name) - 1] != '\0' || order.as[sizeof(order.as) - 1] != '\0')
            return 2; /* a swarmd of another version */
        status = run(&order, fds, n);
        answer = (struct iovec){ &status, sizeof(status) };
        if (sw_unix_send(0, &answer, 1, NULL, 0) < 0)
            return 1;
    }
    if (r == -ENOTSOCK)
        (void)fputs("swarm-unpack: standard input is no socket: swarmd starts this program\n"
                    "See 'swarm-unpack --help'.\n",
                    stderr);
    return r < 0 ? 2 : 0;
}

int main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], "--version") == 0) {
        (void)fputs("swarm-unpack ", stdout);
        (void)puts(sw_version);
        return 0;
    }
    if (argc == 2 && (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0)) {
        (void)fputs(usage, stdout);
        return 0;
    }
    if (argc > 1) {
        (void)fputs("swarm-unpack: wants no arguments\n"
                    "See 'swarm-unpack --help'.\n",
                    stderr);
        return 2;
    }
    return serve();
}
