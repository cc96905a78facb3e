/* SPDX-License-Identifier: Apache-2.0
 * What a process that reads a stranger's archive has left. Needs root. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/image/child.h"
#include "common/base/macro.h"

struct fixture {
    char dir[64];
    int in[2]; /* the child waits for the archive here */
    struct child child;
    pid_t job; /* process that does it */
    struct sw_err err;
};

static int setup(void **state)
{
    struct fixture *f = test_calloc(1, sizeof(*f));

    *state = f;
    strcpy(f->dir, "/tmp/swarm-test-child-XXXXXX");
    f->child = (struct child)CHILD_INIT;
    if (mkdtemp(f->dir) == NULL || pipe2(f->in, O_CLOEXEC) < 0)
        return -1;
    return child_open(&f->child, SWARM_UNPACK, &f->err);
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    child_close(&f->child);
    close(f->in[0]);
    close(f->in[1]);
    rmdir(f->dir);
    test_free(f);
    return 0;
}

static void status_of(pid_t pid, const char *name, char *out, size_t size)
{
    char path[64];
    char line[256];
    FILE *file;

    out[0] = '\0';
    snprintf(path, sizeof(path), "/proc/%d/status", pid);
    file = fopen(path, "r");
    while (file != NULL && fgets(line, sizeof(line), file) != NULL)
        if (strncmp(line, name, strlen(name)) == 0 && line[strlen(name)] == ':')
            snprintf(out, size, "%s", line + strlen(name) + 2);
    if (file != NULL)
        fclose(file);
    out[strcspn(out, "\n")] = '\0';
}

static pid_t child_of(pid_t parent)
{
    DIR *d = opendir("/proc");
    pid_t found = 0;

    assert_non_null(d);
    for (struct dirent *e; found == 0 && (e = readdir(d)) != NULL;) {
        char text[128];

        status_of(atoi(e->d_name), "PPid", text, sizeof(text));
        if (e->d_name[0] >= '1' && e->d_name[0] <= '9' && atoi(text) == parent)
            found = atoi(e->d_name);
    }
    closedir(d);
    return found;
}

static struct child_job options(struct fixture *f, enum unpack_job job)
{
    return (struct child_job){
        .job = job,
        .in = f->in[0],
        .dir = f->dir,
        .limits = { .archive_bytes = 1 << 20, .entries = 10, .layers = 10 },
    };
}

/* Once it has started it is all set up. */
static void start(struct fixture *f, enum unpack_job job)
{
    struct child_job opt = options(f, job);

    assert_int_equal(child_start(&f->child, &opt, &f->err), 0);
    f->job = child_of(f->child.pid);
    assert_true(f->job > 0);
}

static unsigned open_descriptors(struct fixture *f)
{
    char path[64];
    unsigned n = 0;
    DIR *d;

    snprintf(path, sizeof(path), "/proc/%d/fd", f->job);
    d = opendir(path);
    assert_non_null(d);
    for (struct dirent *e; (e = readdir(d)) != NULL;)
        n += e->d_name[0] != '.';
    closedir(d);
    return n;
}

static void check_confined(struct fixture *f)
{
    char text[128];
    char root[64];
    struct stat inside;
    struct stat outside;

    status_of(f->job, "NoNewPrivs", text, sizeof(text));
    assert_string_equal(text, "1");
#if !SW_SANITIZED
    status_of(f->job, "Seccomp", text, sizeof(text));
    assert_string_equal(text, "2");
#endif
    assert_int_equal(open_descriptors(f), 3);
    snprintf(root, sizeof(root), "/proc/%d/root", f->job);
    assert_int_equal(stat(root, &inside), 0);
    assert_int_equal(stat(f->dir, &outside), 0);
    assert_int_equal(inside.st_ino, outside.st_ino);
    assert_int_equal(inside.st_dev, outside.st_dev);
}

static unsigned long mount_flags(struct fixture *f)
{
    char root[64];
    struct statvfs v;

    snprintf(root, sizeof(root), "/proc/%d/root/", f->job);
    assert_int_equal(statvfs(root, &v), 0);
    return v.f_flag;
}

static void a_program_that_never_gets_ready_is_given_up(void **state)
{
    struct fixture *f = *state;
    struct child_job opt = options(f, UNPACK_SPLIT);
    char program[80];
    FILE *script;

    snprintf(program, sizeof(program), "%s/hang", f->dir);
    script = fopen(program, "w");
    fputs("#!/bin/sh\nexec sleep 1000\n", script);
    fclose(script);
    chmod(program, 0700);
    child_close(&f->child);
    assert_int_equal(child_open(&f->child, program, &f->err), 0);
    opt.silence_ms = 100;
    assert_int_equal(child_start(&f->child, &opt, &f->err), SW_E_DEADLINE);
    assert_string_equal(f->err.msg, "archive reader made no progress for 100 ms");
    unlink(program);
}

static void a_reader_without_progress_is_given_up(void **state)
{
    struct fixture *f = *state;
    static struct frame frame;

    start(f, UNPACK_SPLIT);
    kill(f->job, SIGSTOP);
    f->child.silence_ms = 100;
    while (child_read(&f->child, -1, &frame, &f->err) == 0)
        ; /* what it said before */
    assert_int_equal(f->err.code, SW_E_DEADLINE);
}

/* A client may upload as slowly as it likes. */
static void a_reader_that_waits_for_input_says_so(void **state)
{
    static const struct frame_wait wait = { -1, -1 };
    struct fixture *f = *state;
    struct child_job opt = options(f, UNPACK_SPLIT);
    static struct frame frame;

    opt.silence_ms = 8000; /* the start has no more, on however busy a machine */
    assert_int_equal(child_start(&f->child, &opt, &f->err), 0);
    assert_int_equal(frame_read(f->child.out, &wait, &frame, &f->err), 0);
    assert_int_equal(frame.type, FRAME_ALIVE);
    assert_int_equal(frame_read(f->child.out, &wait, &frame, &f->err), 0);
    assert_int_equal(frame.type, FRAME_ALIVE);
}

static int open_process(pid_t pid)
{
    int fd = (int)syscall(SYS_pidfd_open, pid, 0);

    assert_true(fd >= 0);
    return fd;
}

/* Though its input is still open. */
static void a_reader_ends_with_the_program_and_that_with_its_parent(void **state)
{
    struct fixture *f = *state;
    struct pollfd gone = { .events = POLLIN };
    int pids[2];
    pid_t parent;

    start(f, UNPACK_SPLIT);
    gone.fd = open_process(f->job);
    child_close(&f->child);
    assert_int_equal(poll(&gone, 1, 10000), 1);
    close(gone.fd);

    assert_int_equal(pipe2(pids, O_CLOEXEC), 0);
    parent = fork();
    if (parent == 0) {
        struct child_job opt = options(f, UNPACK_LAYER);

        if (child_open(&f->child, SWARM_UNPACK, &f->err) == 0 &&
            child_start(&f->child, &opt, &f->err) == 0 &&
            write(pids[1], &f->child.pid, sizeof(pid_t)) == sizeof(pid_t))
            pause();
        _exit(1);
    }
    assert_int_equal(read(pids[0], &f->job, sizeof(pid_t)), sizeof(pid_t));
    f->job = child_of(f->job);
    gone.fd = open_process(f->job);
    kill(parent, SIGKILL);
    assert_int_equal(waitpid(parent, NULL, 0), parent);
    assert_int_equal(poll(&gone, 1, 10000), 1);
    close(gone.fd);
    close(pids[0]);
    close(pids[1]);
}

static void one_run_does_many_jobs(void **state)
{
    static const char nothing[10240]; /* an empty tar */
    struct fixture *f = *state;
    static struct frame frame;
    struct child_job opt;

    for (int i = 0; i < 3; i++) {
        assert_int_equal(write(f->in[1], nothing, sizeof(nothing)), sizeof(nothing));
        close(f->in[1]);
        opt = options(f, i == 1 ? UNPACK_LAYER : UNPACK_SPLIT);
        assert_int_equal(child_start(&f->child, &opt, &f->err), 0);
        assert_int_equal(child_read(&f->child, -1, &frame, &f->err), 0);
        assert_int_equal(frame.type, FRAME_DONE);
        assert_int_equal(child_wait(&f->child, -1, &f->err), 0);
        close(f->in[0]);
        assert_int_equal(pipe2(f->in, O_CLOEXEC), 0);
    }
}

static void a_child_that_cannot_shed_its_rights_says_why(void **state)
{
    struct fixture *f = *state;
    struct child_job opt = options(f, UNPACK_SPLIT);

    opt.dir = "/nosuch";
    assert_int_equal(child_start(&f->child, &opt, &f->err), SW_E_INVALID);
    assert_string_equal(f->err.msg,
                        "prepare the archive reader: bind mount: No such file or directory");
    child_close(&f->child);
    assert_int_equal(child_open(&f->child, "/nosuch", &f->err), -ENOENT);
    assert_string_equal(f->err.msg, "start '/nosuch': No such file or directory");
}

static void a_reader_of_archives_has_nothing(void **state)
{
    struct fixture *f = *state;
    char text[128];

    start(f, UNPACK_SPLIT);
    check_confined(f);
    status_of(f->job, "CapEff", text, sizeof(text));
    assert_string_equal(text, "0000000000000000");
    status_of(f->job, "CapPrm", text, sizeof(text));
    assert_string_equal(text, "0000000000000000");
    status_of(f->job, "Uid", text, sizeof(text));
    assert_string_equal(text, "65534\t65534\t65534\t65534");
    assert_int_equal(mount_flags(f) & (ST_RDONLY | ST_NOSUID | ST_NODEV | ST_NOEXEC),
                     ST_RDONLY | ST_NOSUID | ST_NODEV | ST_NOEXEC);
}

static void an_unpacker_may_only_make_files(void **state)
{
    struct fixture *f = *state;
    char text[128];

    start(f, UNPACK_LAYER);
    check_confined(f);
    status_of(f->job, "CapEff", text, sizeof(text));
    /* chown 0, dac_override 1, fowner 3, fsetid 4, mknod 27, setfcap 31 */
    assert_string_equal(text, "000000008800001b");
    assert_int_equal(mount_flags(f) & (ST_RDONLY | ST_NOSUID | ST_NODEV | ST_NOEXEC),
                     ST_NOSUID | ST_NODEV | ST_NOEXEC);
}

static void a_child_that_dies_is_told(void **state)
{
    struct fixture *f = *state;
    static struct frame frame;

    start(f, UNPACK_SPLIT);
    kill(f->job, SIGKILL);
    assert_int_equal(child_read(&f->child, -1, &frame, &f->err), SW_E_PROTOCOL);
    assert_int_equal(child_wait(&f->child, -1, &f->err), SW_E_PROTOCOL);
    assert_string_equal(f->err.msg, "archive reader was killed by signal 9");
}

static void a_wait_for_frames_can_be_ended(void **state)
{
    struct fixture *f = *state;
    static struct frame frame;
    int cancel[2];

    start(f, UNPACK_INFLATE);
    assert_int_equal(pipe2(cancel, O_CLOEXEC), 0);
    assert_int_equal(write(cancel[1], "x", 1), 1);
    assert_int_equal(child_read(&f->child, cancel[0], &frame, &f->err), SW_E_CANCELED);
    close(cancel[0]);
    close(cancel[1]);
}

/* It may have said that it is done. */
static void a_job_that_does_not_end_is_given_up(void **state)
{
    struct fixture *f = *state;
    int cancel[2];

    start(f, UNPACK_SPLIT);
    kill(f->job, SIGSTOP);
    f->child.silence_ms = 100;
    assert_int_equal(child_wait(&f->child, -1, &f->err), SW_E_DEADLINE);
    assert_int_equal(pipe2(cancel, O_CLOEXEC), 0);
    assert_int_equal(write(cancel[1], "x", 1), 1);
    f->child.silence_ms = 60000;
    assert_int_equal(child_wait(&f->child, cancel[0], &f->err), SW_E_CANCELED);
    close(cancel[0]);
    close(cancel[1]);
}

static void a_blob_above_8_gib_fits_into_an_archive(void **state)
{
    struct fixture *f = *state;
    struct child_job job = options(f, UNPACK_PACK);
    static const char more[65536];
    char tar[1536] = "";
    size_t got = 0;
    int out[2];

    assert_int_equal(pipe2(out, O_CLOEXEC), 0);
    job.out = out[1];
    assert_int_equal(child_start(&f->child, &job, &f->err), 0);
    close(out[1]);
    assert_int_equal(frame_write_file(f->in[1], "blob", 9ull << 30), 0);
    assert_int_equal(frame_write(f->in[1], FRAME_DATA, more, FRAME_MAX), 0);
    for (ssize_t n = 1; n > 0 && got < sizeof(tar); got += (size_t)n)
        n = read(out[0], tar + got, sizeof(tar) - got);
    assert_int_equal(tar[156], 'x'); /* a pax extended header comes first */
    assert_non_null(strstr(tar + 512, " size=9663676416\n"));
    close(out[0]);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(a_reader_of_archives_has_nothing),
        T(an_unpacker_may_only_make_files),
        T(a_program_that_never_gets_ready_is_given_up),
        T(a_reader_without_progress_is_given_up),
        T(a_reader_that_waits_for_input_says_so),
        T(a_reader_ends_with_the_program_and_that_with_its_parent),
        T(one_run_does_many_jobs),
        T(a_child_that_cannot_shed_its_rights_says_why),
        T(a_child_that_dies_is_told),
        T(a_wait_for_frames_can_be_ended),
        T(a_job_that_does_not_end_is_given_up),
        T(a_blob_above_8_gib_fits_into_an_archive),
    };

    if (geteuid() != 0) {
        puts("skipped: needs root to confine the archive readers");
        return 0;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
