/* SPDX-License-Identifier: Apache-2.0
 * Filling a volume from the image: completely or not at all, and faithfully. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/sandbox/core/mounts.h"
#include "common/io/remove.h"

static struct {
    char dir[64];
    int image, volume;
    struct sw_err err;
    int lock;
    void (*on_sleep)(void); /* replaces usleep() */
} f;

int __real_usleep(useconds_t us);
int __wrap_usleep(useconds_t us);
int __wrap_usleep(useconds_t us)
{
    if (f.on_sleep == NULL)
        return __real_usleep(us);
    f.on_sleep();
    return 0;
}

/* Runs @script in the directory that holds "image" and "volume". */
static void sh(const char *script)
{
    char command[1024];

    (void)snprintf(command, sizeof(command), "set -e; cd %s; %s", f.dir, script);
    if (system(command) != 0)
        fail_msg("failed: %s", script);
}

static int open_dir(const char *name)
{
    char path[96];

    (void)snprintf(path, sizeof(path), "%s/%s", f.dir, name);
    return open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
}

static int setup(void **state)
{
    (void)state;
    (void)snprintf(f.dir, sizeof(f.dir), "/tmp/swarm-fill-XXXXXX");
    assert_non_null(mkdtemp(f.dir));
    sh("mkdir -p volume image/data/sub; cd image/data; echo a >a; echo z >z; seq 50000 >sub/big");
    f.on_sleep = NULL;
    f.image = open_dir("image");
    f.volume = open_dir("volume");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    (void)close(f.image);
    (void)close(f.volume);
    return sw_remove_tree(f.dir, &f.err);
}

static void fill(const char *target)
{
    assert_int_equal(mounts_fill(f.image, target, f.volume, &f.err), 0);
}

/* Fills in a process that cannot write the big file. Return: its wait status. */
static int fill_with_size_limit(void (*at_limit)(int))
{
    pid_t pid = fork();
    int status;

    if (pid == 0) {
        (void)signal(SIGXFSZ, at_limit);
        (void)setrlimit(RLIMIT_FSIZE, &(struct rlimit){ 4096, 4096 });
        _exit(-mounts_fill(f.image, "/data", f.volume, &f.err));
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return status;
}

static void crash(int signo)
{
    (void)signo;
    (void)raise(SIGKILL);
}

static void links_holes_modes_and_times_are_kept(void **state)
{
    (void)state;
    sh("cd image/data; ln a sub/same; mkfifo -m 666 fifo; ln -s a link; chmod 4711 z;"
       "echo middle | dd of=sparse bs=1M seek=8 status=none; truncate -s 16M sparse;"
       "truncate -s 1M hole; : >empty; for i in $(seq 40); do : >sub/$i; done;"
       "chmod 750 .; touch -h -d 2001-01-01 * .");
    fill("/data");
    sh("list() { (cd $1; find . -printf '%p %y %m %n %l %T@\\n' | sort); };"
       "test \"$(list image/data)\" = \"$(list volume)\"");
    sh("test volume/a -ef volume/sub/same");
    sh("for i in sparse hole sub/big; do cmp image/data/$i volume/$i; done");
    sh("test $(du -kc volume/sparse volume/hole | tail -n 1 | cut -f 1) -lt 512");
}

static void failed_copy_leaves_the_volume_empty(void **state)
{
    int status = fill_with_size_limit(SIG_IGN);

    (void)state;
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), EFBIG);
    sh("test -z \"$(ls -A volume)\"");
    fill("/data");
    sh("diff -r image/data volume");
}

static void copy_is_repeated_after_a_crash(void **state)
{
    (void)state;
    assert_true(WIFSIGNALED(fill_with_size_limit(crash)));
    sh("test \"$(ls -A volume)\" = .swarm-fill");
    fill("/data");
    sh("diff -r image/data volume");
}

static void files_written_after_a_crash_are_kept(void **state)
{
    (void)state;
    assert_true(WIFSIGNALED(fill_with_size_limit(crash)));
    sh("echo mine >volume/a");
    fill("/data");
    sh("test \"$(ls -A volume)\" = a; grep -q mine volume/a");
}

static void interrupted_move_is_finished_by_any_container(void **state)
{
    (void)state;
    sh("mkdir volume/.swarm-fill; cp -a image/data volume/.swarm-fill/complete;"
       "mv volume/.swarm-fill/complete/a volume");
    fill("/not-in-this-image");
    sh("diff -r image/data volume");
}

/* initdb refuses a directory with any entry. */
static void lock_file_of_a_killed_copy_is_removed_if_there_is_nothing_to_copy(void **state)
{
    (void)state;
    sh("mkdir image/empty volume/.swarm-fill; : >volume/.swarm-fill/lock");
    fill("/empty");
    sh("test -z \"$(ls -A volume)\"");
}

static void lock(const char *name)
{
    f.lock = openat(f.volume, name, O_RDONLY | O_CLOEXEC);
    assert_int_equal(flock(f.lock, LOCK_EX | LOCK_NB), 0);
}

static void keep_lock(void)
{
}

static void lock_of_an_application_does_not_delay_the_copy(void **state)
{
    (void)state;
    f.on_sleep = keep_lock;
    lock(".");
    sh("mkdir -m 710 image/empty");
    fill("/empty");
    sh("test $(stat -c %a volume) = 710");
    fill("/data");
    sh("diff -r image/data volume");
    (void)close(f.lock);
}

static void wait_for_another_copy_has_a_deadline(void **state)
{
    (void)state;
    f.on_sleep = keep_lock;
    sh("mkdir -p volume/.swarm-fill/partial; : >volume/.swarm-fill/lock");
    for (int on_this_node = 0; on_this_node < 2; on_this_node++) {
        lock(on_this_node ? ".swarm-fill" : ".swarm-fill/lock");
        assert_int_equal(mounts_fill(f.image, "/data", f.volume, &f.err), -ETIME);
        sh("test -d volume/.swarm-fill/partial");
        (void)close(f.lock);
    }
}

static void fail_other_copy(void)
{
    sh("rmdir volume/.swarm-fill");
    (void)close(f.lock);
}

static void waiting_container_copies_after_the_other_has_failed(void **state)
{
    (void)state;
    f.on_sleep = fail_other_copy;
    sh("mkdir volume/.swarm-fill");
    lock(".swarm-fill");
    fill("/data");
    sh("diff -r image/data volume");
}

static void containers_that_start_together_see_all_files(void **state)
{
    int status;

    (void)state;
    for (int i = 0; i < 16; i++) {
        if (fork() == 0)
            _exit(mounts_fill(f.image, "/data", f.volume, &f.err) < 0 ||
                  faccessat(f.volume, "a", F_OK, 0) < 0 || faccessat(f.volume, "z", F_OK, 0) < 0 ||
                  faccessat(f.volume, "sub/big", F_OK, 0) < 0);
    }
    for (int i = 0; i < 16; i++) {
        assert_true(wait(&status) > 0);
        assert_int_equal(status, 0);
    }
    sh("diff -r image/data volume");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)
        T(links_holes_modes_and_times_are_kept),
        T(failed_copy_leaves_the_volume_empty),
        T(copy_is_repeated_after_a_crash),
        T(files_written_after_a_crash_are_kept),
        T(interrupted_move_is_finished_by_any_container),
        T(lock_file_of_a_killed_copy_is_removed_if_there_is_nothing_to_copy),
        T(lock_of_an_application_does_not_delay_the_copy),
        T(wait_for_another_copy_has_a_deadline),
        T(waiting_container_copies_after_the_other_has_failed),
        T(containers_that_start_together_see_all_files),
#undef T
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
