/* SPDX-License-Identifier: Apache-2.0 */
#include "common/io/helper.h"

#include <assert.h>
#include <errno.h>
#include <pwd.h>
#include <sys/prctl.h>
#include <unistd.h>
#include <uv.h>

#include "common/base/alloc.h"

struct sw_helper {
    uv_process_t process;    /* first: its address is the helper's */
    struct sw_helper **slot; /* NULL: detached */
    void (*on_exit)(void *arg, int64_t status, int signo);
    void *arg;
};

struct spawn {
    uv_loop_t *loop;
    uv_process_t *process;
    uv_process_options_t options;
    int result;
};

static void on_closed(uv_handle_t *handle)
{
    sw_free(handle);
}

static void on_process_exit(uv_process_t *process, int64_t status, int signo)
{
    struct sw_helper *h = (struct sw_helper *)process;
    bool attached = h->slot != NULL;

    sw_helper_close(h); /* frees @h only later in this turn of the loop */
    if (attached)
        h->on_exit(h->arg, status, signo);
}

/* no_new_privs and the bounding set are attributes of a thread, which a child inherits from the
 * thread that forks it. swarmd needs its own for containers, so a short-lived thread gives them up.
 * The loop thread waits for that thread, which makes it safe to call uv_spawn() there. */
static void spawn_without_privileges(void *arg)
{
    struct spawn *s = arg;
    int r = prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);

    for (unsigned long cap = 0; r == 0 && prctl(PR_CAPBSET_READ, cap, 0, 0, 0) >= 0; cap++) {
        r = prctl(PR_CAPBSET_DROP, cap, 0, 0, 0);
        if (r < 0 && errno == EPERM && geteuid() != 0)
            r = 0; /* an unprivileged daemon has no capabilities to pass on */
    }
    s->result = r < 0 ? -errno : uv_spawn(s->loop, s->process, &s->options);
}

int sw_helper_spawn(struct sw_helper **slot, const struct sw_helper_options *o, struct sw_err *err)
{
    uv_stdio_container_t io[3 + SW_HELPER_FDS_MAX] = {
        { .flags = o->stdin_fd >= 0 ? UV_INHERIT_FD : UV_IGNORE, .data.fd = o->stdin_fd },
        { .flags = UV_INHERIT_FD, .data.fd = STDERR_FILENO },
        { .flags = UV_INHERIT_FD, .data.fd = STDERR_FILENO },
    };
    struct sw_helper *h = sw_calloc(1, sizeof(*h));
    struct spawn s = { .loop = o->loop,
                       .process = (uv_process_t *)h,
                       .options = { .exit_cb = on_process_exit,
                                    .file = o->argv[0],
                                    .args = (char **)(uintptr_t)o->argv,
                                    .env = (char **)(uintptr_t)o->env,
                                    .flags = UV_PROCESS_DETACHED,
                                    .stdio_count = 3 + (int)o->n_fds,
                                    .stdio = io } };
    uv_thread_t thread;
    int r;

    assert(*slot == NULL && o->n_fds <= SW_HELPER_FDS_MAX);
    for (size_t i = 0; i < o->n_fds; i++)
        io[3 + i] = (uv_stdio_container_t){ .flags = UV_INHERIT_FD, .data.fd = o->fds[i] };
    if (o->user != NULL) {
        s.options.uid = o->user->pw_uid;
        s.options.gid = o->user->pw_gid;
        s.options.flags |= UV_PROCESS_SETUID | UV_PROCESS_SETGID;
    }
    if (!o->no_new_privs) {
        r = uv_spawn(s.loop, s.process, &s.options);
    } else if ((r = uv_thread_create(&thread, spawn_without_privileges, &s)) == 0) {
        (void)uv_thread_join(&thread);
        r = s.result;
    }
    if (r < 0) {
        if (h->process.loop != NULL) /* uv_spawn() registers the handle even when it fails */
            sw_helper_close(h);
        else
            sw_free(h);
        return sw_err_set(err, r, "start %s: %s", o->argv[0], uv_strerror(r));
    }
    uv_unref((uv_handle_t *)&h->process);
    h->slot = slot;
    h->on_exit = o->on_exit;
    h->arg = o->arg;
    *slot = h;
    return 0;
}

pid_t sw_helper_pid(const struct sw_helper *h)
{
    return h->process.pid;
}

void sw_helper_kill(struct sw_helper *h, int signo)
{
    (void)uv_process_kill(&h->process, signo);
}

void sw_helper_detach(struct sw_helper *h)
{
    if (h != NULL && h->slot != NULL) {
        *h->slot = NULL;
        h->slot = NULL;
    }
}

void sw_helper_close(struct sw_helper *h)
{
    if (h == NULL)
        return;
    sw_helper_detach(h);
    uv_close((uv_handle_t *)&h->process, on_closed);
}

void sw_restart_init(struct sw_restart *r, struct uv_loop_s *loop,
                     const struct sw_restart_policy *policy, void (*fire)(void *arg), void *arg)
{
    *r = (struct sw_restart){ .loop = loop, .stable_ms = policy->stable_ms };
    sw_backoff_init(&r->backoff, policy->first_ms, policy->longest_ms);
    sw_timer_init(&r->timer, loop, fire, arg);
}

void sw_restart_started(struct sw_restart *r)
{
    r->stable_at_ms = uv_now(r->loop) + r->stable_ms;
}

uint64_t sw_restart_later(struct sw_restart *r)
{
    uint64_t delay_ms;

    if (r->stable_at_ms != 0 && uv_now(r->loop) >= r->stable_at_ms)
        sw_backoff_reset(&r->backoff);
    r->stable_at_ms = 0;
    delay_ms = sw_backoff_next(&r->backoff, sw_random_unit());
    sw_timer_start(&r->timer, delay_ms);
    return delay_ms;
}
