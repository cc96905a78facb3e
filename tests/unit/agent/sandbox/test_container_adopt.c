/* SPDX-License-Identifier: Apache-2.0
 * After a restart of the agent. */
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/sandbox/core/boottime.h"
#include "agent/sandbox/stop_all.h"
#include "common/base/alloc.h"
#include "common/base/process.h"
#include "common/io/file.h"
#include "tests/unit/agent/sandbox/box.h"

static void adopt_events(struct box *b, struct container_events *ev);

static void a_running_container_is_found_again(void **state)
{
    struct box *b = box_needed(state);
    struct container_events ev;
    struct container_spec spec;
    const char *argv[4];
    pid_t pid;

    box_sh(b, &spec, argv, "echo before; sleep 1000");
    box_start(b, &spec);
    pid = b->pid;
    for (int i = 0; i < 200 && b->out.len == 0; i++) {
        (void)usleep(10000);
        box_read_log(b);
    }
    container_free(b->c); /* as if the agent had gone */
    b->created = b->started = false;
    b->pid = 0;
    adopt_events(b, &ev);
    assert_int_equal(container_adopt(&b->c, b->host, b->id, b->bundle, &ev, &b->err), 0);
    assert_true(box_until(b, &b->started));
    assert_int_equal(b->pid, pid);
    assert_int_equal(container_stop(b->c, SIGKILL, 1000, &b->err), 0);
    assert_true(box_until(b, &b->exited));
    assert_int_equal(b->exit.code, 137);
    box_read_log(b);
    assert_string_equal(box_out(b), "before");
}

static bool wait_for_exit(int pidfd)
{
    bool exited = poll(&(struct pollfd){ .fd = pidfd, .events = POLLIN }, 1, 20000) == 1;

    (void)close(pidfd);
    return exited;
}

static void an_end_in_our_absence_is_told(void **state)
{
    struct box *b = box_needed(state);
    struct container_events ev;
    struct container_spec spec;
    const char *argv[4];
    int shim;

    box_sh(b, &spec, argv, BOX_WAIT "; echo late; exit 5");
    box_start(b, &spec);
    shim = sw_process_open(container_shim_pid(b->c));
    container_free(b->c);
    b->created = b->started = false;
    box_continue(b);
    assert_true(wait_for_exit(shim));
    adopt_events(b, &ev);
    assert_int_equal(container_adopt(&b->c, b->host, b->id, b->bundle, &ev, &b->err), 0);
    assert_false(b->exited); /* never from inside the call */
    assert_true(box_until(b, &b->exited));
    assert_int_equal(b->exit.code, 5);
    assert_true(b->exit.started);
    assert_false(b->exit.interrupted);
    box_read_log(b);
    assert_string_equal(box_out(b), "late");
}

static void a_container_outlives_the_process_that_made_it(void **state)
{
    struct box *b = box_needed(state);
    struct container_events ev;
    struct container_spec spec;
    const char *argv[4];
    pid_t child;
    int status;

    box_sh(b, &spec, argv, BOX_WAIT "; echo survived; exit 6");
    child = fork();
    if (child == 0) {
        (void)uv_loop_fork(&b->loop);
        box_start(b, &spec);
        (void)kill(getpid(), SIGKILL);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status));
    adopt_events(b, &ev);
    assert_int_equal(container_adopt(&b->c, b->host, b->id, b->bundle, &ev, &b->err), 0);
    assert_true(box_until(b, &b->started));
    box_continue(b);
    assert_true(box_until(b, &b->exited));
    assert_int_equal(b->exit.code, 6);
    box_read_log(b);
    assert_string_equal(box_out(b), "survived");
}

static pid_t parent_of(pid_t pid)
{
    char path[64];
    int parent = 0;
    FILE *f;

    (void)snprintf(path, sizeof(path), "/proc/%d/stat", pid);
    f = fopen(path, "r");
    assert_non_null(f);
    assert_int_equal(fscanf(f, "%*d %*s %*c %d", &parent), 1);
    (void)fclose(f);
    return parent;
}

static void a_killed_shim_takes_its_container_along(void **state)
{
    struct box *b = box_needed(state);
    const char *const argv[] = { "sleep", "1000", NULL };
    struct container_spec spec;
    int process;

    box_spec(b, &spec, argv);
    spec.user = "nobody"; /* a change of user would take the parent death signal away */
    box_start(b, &spec);
    process = sw_process_open(b->pid);
    assert_int_equal(kill(parent_of(b->pid), SIGKILL), 0);
    assert_true(box_until(b, &b->exited));
    assert_int_equal(b->exit.code, CONTAINER_EXIT_LOST);
    assert_true(wait_for_exit(process));
}

static void a_lost_shim_is_noticed_by_adopt(void **state)
{
    struct box *b = box_needed(state);
    const char *const argv[] = { "sleep", "1000", NULL };
    struct container_events ev;
    struct container_spec spec;
    pid_t shim;

    box_spec(b, &spec, argv);
    box_start(b, &spec);
    shim = parent_of(b->pid);
    container_free(b->c);
    assert_int_equal(kill(shim, SIGKILL), 0);
    assert_int_equal(waitpid(shim, NULL, 0), shim);
    adopt_events(b, &ev);
    assert_int_equal(container_adopt(&b->c, b->host, b->id, b->bundle, &ev, &b->err), 0);
    assert_true(box_until(b, &b->exited));
    assert_int_equal(b->exit.code, CONTAINER_EXIT_LOST);
}

/* Replace the first occurrence of @was in spec.pb with @is, which has the same length. */
static void edit_spec(const struct box *b, const char *was, const char *is)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    char path[256];
    struct sw_err err;
    char *at;
    FILE *f;

    (void)snprintf(path, sizeof(path), "%s/spec.pb", b->bundle);
    assert_int_equal(sw_file_read(path, 1 << 20, &text, &err), 0);
    at = memmem(text.data, text.len, was, strlen(was));
    assert_non_null(at);
    memcpy(at, is, strlen(is));
    f = fopen(path, "w");
    assert_non_null(f);
    assert_int_equal(fwrite(text.data, 1, text.len, f), text.len);
    assert_int_equal(fclose(f), 0);
}

/* After a power failure there is no exit file and the boot ID differs. */
static void container_of_an_earlier_boot_is_reported_as_interrupted(void **state)
{
    struct box *b = box_needed(state);
    const char *const argv[] = { "sleep", "1000", NULL };
    struct container_events ev;
    struct container_spec spec;
    char boot[37] = "";
    pid_t shim;
    FILE *f;

    box_spec(b, &spec, argv);
    box_start(b, &spec);
    shim = parent_of(b->pid);
    container_free(b->c);
    assert_int_equal(kill(shim, SIGKILL), 0);
    assert_int_equal(waitpid(shim, NULL, 0), shim);
    f = fopen("/proc/sys/kernel/random/boot_id", "r");
    assert_non_null(f);
    assert_non_null(fgets(boot, sizeof(boot), f));
    (void)fclose(f);
    edit_spec(b, boot, "00000000-0000-4000-8000-000000000000");
    adopt_events(b, &ev);
    assert_int_equal(container_adopt(&b->c, b->host, b->id, b->bundle, &ev, &b->err), 0);
    assert_true(box_until(b, &b->exited));
    assert_true(b->exit.interrupted);
    assert_false(b->exit.lost);
}

static void stop_all_uses_the_stop_signal_and_marks_the_container(void **state)
{
    struct box *b = box_needed(state);
    struct container_events ev;
    struct container_spec spec;
    const char *argv[4];

    box_sh(b, &spec, argv, "trap 'echo bye; exit 3' USR1; echo up; while :; do sleep 0.02; done");
    spec.stop_signal = SIGUSR1;
    box_start(b, &spec);
    for (int i = 0; i < 1000 && b->out.len == 0; i++) {
        (void)usleep(10000);
        box_read_log(b);
    }
    container_free(b->c);
    b->c = NULL;
    assert_int_equal(container_stop_all(b->dir, "swarm-none", 60000, &b->err), 1);
    assert_int_equal(container_stop_all(b->dir, "swarm-none", 60000, &b->err), 0);
    adopt_events(b, &ev);
    assert_int_equal(container_adopt(&b->c, b->host, b->id, b->bundle, &ev, &b->err), 0);
    assert_true(box_until(b, &b->exited));
    assert_int_equal(b->exit.code, 3);
    assert_true(b->exit.interrupted);
    box_read_log(b);
    assert_string_equal(box_out(b), "up\nbye");
}

static bool known_none(const char *id, void *data)
{
    (void)id, (void)data;
    return false;
}

static void on_swept(unsigned ended, void *data)
{
    *(unsigned *)data = ended;
}

static void the_sweep_ends_what_nobody_knows(void **state)
{
    struct box *b = box_needed(state);
    const char *const argv[] = { "sleep", "1000", NULL };
    struct container_spec spec;
    unsigned ended = 0;

    box_spec(b, &spec, argv);
    box_start(b, &spec);
    assert_int_equal(container_host_sweep(b->host, known_none, on_swept, &ended, &b->err), 0);
    assert_true(box_until(b, &b->exited));
    while (ended == 0)
        (void)uv_run(&b->loop, UV_RUN_ONCE);
    assert_int_equal(ended, 1);
    assert_int_equal(b->exit.code, 137);
}

/* The callbacks of the box itself, once more. */
static void a_created(struct container *c, pid_t pid, void *data)
{
    struct box *b = data;

    (void)c;
    b->created = true;
    b->pid = pid;
}

static void a_started(struct container *c, pid_t pid, int64_t ns, void *data)
{
    struct box *b = data;

    (void)c, (void)pid, (void)ns;
    assert_true(b->created);
    b->started = true;
}

static void a_exited(struct container *c, const struct container_exit *x, void *data)
{
    struct box *b = data;

    (void)c;
    b->exited = true;
    b->exit = *x;
}

static void adopt_events(struct box *b, struct container_events *ev)
{
    *ev = (struct container_events){
        .created = a_created, .started = a_started, .exited = a_exited, .data = b
    };
}

static void set_done(int status, void *data)
{
    assert_int_equal(status, 0);
    *(bool *)data = true;
}

static void paused_container_is_adopted_as_paused(void **state)
{
    struct box *b = box_needed(state);
    const char *const argv[] = { "sleep", "1000", NULL };
    struct container_events ev;
    struct container_spec spec;

    box_spec(b, &spec, argv);
    box_start(b, &spec);
    adopt_events(b, &ev);
    for (int pause = 1; pause >= 0; pause--) {
        bool done = false;

        assert_int_equal(container_pause(b->c, pause, set_done, &done, &b->err), 0);
        assert_true(box_until(b, &done));
        container_free(b->c);
        b->created = b->started = false;
        assert_int_equal(container_adopt(&b->c, b->host, b->id, b->bundle, &ev, &b->err), 0);
        assert_true(box_until(b, &b->started));
        assert_int_equal(container_is_paused(b->c), pause);
    }
}

#define HOUR_NS (3600 * SW_NS_PER_S)

static void set_lease(struct box *b, int64_t stop_in_ns, int64_t kill_in_ns)
{
    int64_t now_ns = boottime_ns();

    assert_int_equal(container_set_lease(b->c, now_ns + stop_in_ns, now_ns + kill_in_ns, &b->err),
                     0);
}

static void start_until_output(struct box *b, const char *script)
{
    struct container_spec spec;
    const char *argv[4];

    box_sh(b, &spec, argv, script);
    box_start(b, &spec);
    for (int i = 0; i < 2000 && b->out.len == 0; i++) {
        (void)usleep(10000);
        box_read_log(b);
    }
}

static void expired_lease_sends_the_stop_signal_without_swarmd(void **state)
{
    struct box *b = box_needed(state);
    struct container_events ev;
    int shim;

    start_until_output(b, "trap 'exit 7' TERM; echo up; sleep 1000 & wait");
    shim = sw_process_open(container_shim_pid(b->c));
    set_lease(b, 100 * SW_NS_PER_MS, HOUR_NS);
    container_free(b->c);
    assert_true(wait_for_exit(shim));
    adopt_events(b, &ev);
    assert_int_equal(container_adopt(&b->c, b->host, b->id, b->bundle, &ev, &b->err), 0);
    assert_true(box_until(b, &b->exited));
    assert_int_equal(b->exit.code, 7);
    assert_true(b->exit.lease_expired);
}

static void expired_lease_cannot_be_extended(void **state)
{
    struct box *b = box_needed(state);

    start_until_output(b, "echo up; sleep 1000");
    set_lease(b, 0, 100 * SW_NS_PER_MS);
    set_lease(b, HOUR_NS, HOUR_NS);
    assert_true(box_until(b, &b->exited));
    assert_int_equal(b->exit.code, 137);
    assert_true(b->exit.lease_expired);
}

static void container_does_not_start_after_its_lease(void **state)
{
    struct box *b = box_needed(state);
    struct container_spec spec;
    const char *argv[4];

    box_sh(b, &spec, argv, "true");
    assert_int_equal(box_create(b, &spec), 0);
    assert_true(box_until(b, &b->created));
    set_lease(b, 0, HOUR_NS);
    assert_int_equal(container_start(b->c, &b->err), 0);
    assert_true(box_until(b, &b->exited));
    assert_false(b->exit.started);
    assert_true(b->exit.lease_expired);
}

static void lease_is_enforced_while_the_shim_is_blocked(void **state)
{
    struct box *b = box_needed(state);
    bool exited;
    int process;

    start_until_output(b, "trap 'echo stop' TERM; echo up; while :; do sleep 1000 & wait; done");
    process = sw_process_open(b->pid);
    set_lease(b, 0, SW_NS_PER_S);
    /* The reaction to the stop signal shows that the shim has the lease. */
    while (strstr(box_out(b), "stop") == NULL && !sw_process_has_ended(process)) {
        (void)usleep(10000);
        box_read_log(b);
    }
    (void)kill(container_shim_pid(b->c), SIGSTOP);
    exited = wait_for_exit(process);
    (void)kill(container_shim_pid(b->c), SIGCONT);
    assert_true(exited);
    assert_true(box_until(b, &b->exited));
    assert_true(b->exit.lease_expired);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        BOX_CASE(a_running_container_is_found_again),
        BOX_CASE(an_end_in_our_absence_is_told),
        BOX_CASE(a_container_outlives_the_process_that_made_it),
        BOX_CASE(a_killed_shim_takes_its_container_along),
        BOX_CASE(a_lost_shim_is_noticed_by_adopt),
        BOX_CASE(container_of_an_earlier_boot_is_reported_as_interrupted),
        BOX_CASE(stop_all_uses_the_stop_signal_and_marks_the_container),
        BOX_CASE(the_sweep_ends_what_nobody_knows),
        BOX_CASE(paused_container_is_adopted_as_paused),
        BOX_CASE(expired_lease_sends_the_stop_signal_without_swarmd),
        BOX_CASE(expired_lease_cannot_be_extended),
        BOX_CASE(container_does_not_start_after_its_lease),
        BOX_CASE(lease_is_enforced_while_the_shim_is_blocked),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
