/* SPDX-License-Identifier: Apache-2.0
 * world.c - the fake of agent/sandbox, and the functions with which a test drives the fakes. */
#include "tests/unit/agent/cluster/worker/world.h"

#include <assert.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/sandbox/pause_hold.h"
#include "agent/sandbox/process_limit.h"
#include "agent/volume/volume.h"
#include "common/io/file.h"
#include "common/io/remove.h"
#include "tests/unit/agent/cluster/worker/pending.h"

struct container {
    struct world_sandbox *sandbox;
    enum container_state state; /* as reported through the events */
    struct container_events ev;
};

struct container_exec {
    struct container_exec *next;
    struct container *c;
    struct container_exec_events ev;
};

struct world world;

void record_call(const char *text)
{
    assert_true(strlen(world.calls) + strlen(text) + 3 < sizeof(world.calls));
    strcat(strcat(world.calls, text), ", ");
}

struct pending *pending_add(enum kind kind, struct container *c, const char *id)
{
    struct pending *o = calloc(1, sizeof(*o));
    struct pending **last = &world.open;

    assert_non_null(o);
    o->kind = kind;
    o->c = c;
    (void)snprintf(o->id, sizeof(o->id), "%s", id);
    while (*last != NULL)
        last = &(*last)->next;
    *last = o;
    return o;
}

struct world_sandbox *sandbox_of(const char *id)
{
    for (size_t i = 0; i < world.n_sandboxes; i++)
        if (strcmp(world.sandbox[i].id, id) == 0)
            return &world.sandbox[i];
    return NULL;
}

bool is_refused(struct sw_err *err)
{
    if (!world.refuse_next)
        return false;
    world.refuse_next = false;
    (void)sw_err_set(err, -ENOMEM, "refused by the test");
    return true;
}

/* ---- containers ------------------------------------------------------------------------------ */

void container_spec_init(struct container_spec *spec)
{
    *spec = (struct container_spec){ .stop_grace_ms = -1 };
}

static struct container_exec *probe_of(const struct container *c)
{
    struct container_exec *x = world.probe;

    while (x != NULL && x->c != c)
        x = x->next;
    return x;
}

static struct container *container_new(struct world_sandbox *b,
                                       const struct container_events *events)
{
    struct container *c = calloc(1, sizeof(*c));

    assert_non_null(c);
    c->sandbox = b;
    c->ev = *events;
    b->handle = c;
    return c;
}

int container_create(struct container **out, struct container_host *host,
                     const struct container_spec *spec, const struct container_events *events,
                     struct sw_err *err)
{
    struct world_sandbox *b = sandbox_of(spec->id);
    const size_t fail_in = world.heap.fail_in;
    char path[256];

    (void)host;
    if (is_refused(err))
        return err->code;
    if (b != NULL && !b->removed && b->state != CONTAINER_DEAD)
        return sw_err_set(err, SW_E_CONFLICT, "Container %s is already running", b->id);
    assert_true(b == NULL || b->network == WORLD_DETACHED);
    (void)snprintf(path, sizeof(path), "%s/containers/%s", world.dir, spec->id);
    assert_string_equal(spec->bundle, path);
    strcat(path, "/spec.pb");
    test_heap_fail_nth(&world.heap, 0); /* the fake's own allocations do not fail */
    assert_int_equal(sw_file_write(path, "", 0, 0600, err), 0);
    test_heap_fail_nth(&world.heap, fail_in);
    record_call(b == NULL ? "create" : "create again");
    if (spec->mounts_len > 0 && spec->mounts[0].fs_options != NULL)
        (void)snprintf(world.mounted, sizeof(world.mounted), "%s", spec->mounts[0].fs_options);
    if (b == NULL) {
        assert_true(world.n_sandboxes < WORLD_SANDBOXES);
        b = &world.sandbox[world.n_sandboxes++];
    }
    *b = (struct world_sandbox){ .pid = 1000 + (pid_t)world.n_sandboxes };
    (void)snprintf(b->id, sizeof(b->id), "%s", spec->id);
    *out = container_new(b, events);
    (void)pending_add(CREATE, *out, spec->id);
    return 0;
}

int container_start(struct container *c, struct sw_err *err)
{
    if (is_refused(err))
        return err->code;
    if (c->state == CONTAINER_RUNNING) /* after world_start_late() */
        return sw_err_set(err, SW_E_CONFLICT, "it is running");
    assert_int_equal(c->state, CONTAINER_CREATED);
    assert_true(c->sandbox->hosts && c->sandbox->resolv_conf);
    record_call("start");
    c->state = CONTAINER_STARTING;
    c->sandbox->start_sent = true;
    (void)pending_add(START, c, c->sandbox->id);
    return 0;
}

int container_adopt(struct container **out, struct container_host *host, const char *id,
                    const char *bundle, const struct container_events *events, struct sw_err *err)
{
    struct world_sandbox *b = sandbox_of(id);

    (void)host;
    (void)bundle;
    if (b == NULL || b->removed)
        return sw_err_set(err, SW_E_NOT_FOUND, "no container in '%s'", bundle);
    *out = container_new(b, events);
    (void)pending_add(ADOPT, *out, id);
    return 0;
}

static void end(struct world_sandbox *b, int code, int signo)
{
    b->exit = (struct container_exit){ .code = code,
                                       .signal = signo,
                                       .started = b->state == CONTAINER_RUNNING,
                                       .finished_ns = sw_now_ns() };
    b->state = CONTAINER_DEAD;
}

void container_free(struct container *c)
{
    for (struct pending **p = &world.open; *p != NULL;) {
        struct pending *o = *p;

        if (o->c != c) {
            p = &o->next;
            continue;
        }
        if (o->kills && c->sandbox->state != CONTAINER_DEAD)
            end(c->sandbox, 137, SIGKILL); /* the shim still reads what was sent to it */
        *p = o->next;
        free(o);
    }
    assert_null(probe_of(c));
    c->sandbox->handle = NULL;
    free(c);
}

enum container_state container_state(const struct container *c)
{
    return c->state;
}

pid_t container_pid(const struct container *c)
{
    return c->state == CONTAINER_DEAD ? 0 : c->sandbox->pid;
}

int container_stats(struct container *c, struct container_stats *out, struct sw_err *err)
{
    (void)c, (void)out;
    return sw_err_set(err, SW_E_UNSUPPORTED, "the fake sandbox has no cgroup");
}

int container_stop(struct container *c, int signo, int64_t grace_ms, struct sw_err *err)
{
    char text[64];

    if (c->state == CONTAINER_DEAD)
        return sw_err_set(err, SW_E_NOT_MODIFIED, "it is dead");
    if (signo == 0 && is_refused(err))
        return err->code;
    (void)snprintf(text, sizeof(text), "stop %d %lld", signo, (long long)grace_ms);
    record_call(text);
    pending_add(STOP, c, c->sandbox->id)->kills = signo == SIGKILL;
    return 0;
}

int container_set_lease(struct container *c, int64_t stop_at_ns, int64_t kill_at_ns,
                        struct sw_err *err)
{
    (void)c;
    (void)stop_at_ns;
    (void)kill_at_ns;
    (void)err;
    record_call("lease");
    return 0;
}

bool container_is_paused(const struct container *c)
{
    (void)c;
    return world.paused;
}

int64_t container_paused_ns(const struct container *c)
{
    (void)c;
    return world.paused_ns;
}

int container_signal(struct container *c, int signo, struct sw_err *err)
{
    char text[64];

    if (c->state == CONTAINER_DEAD)
        return sw_err_set(err, SW_E_CONFLICT, "it is dead");
    (void)snprintf(text, sizeof(text), "signal %d", signo);
    record_call(text);
    return 0;
}

int container_proxy(struct container *c, int fd, const struct container_port *to,
                    struct sw_err *err)
{
    (void)err;
    c->sandbox->ports_closed |= fd < 0 && to->addr == 0;
    return 0;
}

int container_set_hosts(struct container *c, const char *text, struct sw_err *err)
{
    (void)err;
    assert_string_equal(text, "hosts");
    c->sandbox->hosts = true;
    return 0;
}

int container_set_resolv_conf(struct container *c, const char *text, struct sw_err *err)
{
    (void)err;
    assert_string_equal(text, "resolv.conf");
    c->sandbox->resolv_conf = true;
    return 0;
}

int container_remove(struct container_host *host, const char *id, const char *bundle,
                     void (*done)(int status, const struct sw_err *err, void *data), void *data,
                     struct sw_err *err)
{
    struct pending *o = pending_add(REMOVE, NULL, id);
    struct world_sandbox *b = sandbox_of(id);
    const size_t fail_in = world.heap.fail_in;

    (void)host;
    assert_string_equal(bundle + strlen(bundle) - strlen(id), id);
    test_heap_fail_nth(&world.heap, 0);
    assert_int_equal(sw_remove_tree(bundle, err), 0);
    test_heap_fail_nth(&world.heap, fail_in);
    record_call("remove");
    if (b != NULL) {
        assert_null(b->handle);
        b->removed = true;
        b->state = CONTAINER_DEAD;
    }
    o->removed = done;
    o->arg = data;
    return 0;
}

int container_host_sweep(struct container_host *host, bool (*known)(const char *id, void *data),
                         void (*done)(unsigned ended, void *data), void *data, struct sw_err *err)
{
    unsigned ended = 0;

    (void)host;
    (void)err;
    for (size_t i = 0; i < world.n_sandboxes; i++) {
        struct world_sandbox *b = &world.sandbox[i];

        if (b->removed || b->state == CONTAINER_DEAD || known(b->id, data))
            continue;
        record_call("sweep");
        b->state = CONTAINER_DEAD;
        ended++;
    }
    done(ended, data);
    return 0;
}

static void report_exit(struct container *c)
{
    struct container_exit exit = c->sandbox->exit;
    struct container_exec *x = probe_of(c);

    c->state = CONTAINER_DEAD;
    if (x != NULL)
        x->ev.exited(x, 137, x->ev.data);
    c->ev.exited(c, &exit, c->ev.data); /* may free it */
}

/* Reports the state in the same order as a real shim. */
static void report_adopted(struct container *c)
{
    if (c->sandbox->state == CONTAINER_DEAD) {
        report_exit(c);
        return;
    }
    if (c->sandbox->state == CONTAINER_CREATING) /* the shim has finished that in the meantime */
        c->sandbox->state = CONTAINER_CREATED;
    c->state = CONTAINER_CREATED;
    c->ev.created(c, c->sandbox->pid, c->ev.data);
    if (c->sandbox->state != CONTAINER_RUNNING)
        return;
    c->state = CONTAINER_RUNNING;
    c->ev.started(c, c->sandbox->pid, TEST_REAL_NS, c->ev.data);
}

/* ---- health checks --------------------------------------------------------------------------- */

bool process_limit_reached_by_others(const struct container *c)
{
    (void)c;
    return false;
}

int container_exec(struct container_exec **out, struct container *c,
                   const struct container_exec_options *opts,
                   const struct container_exec_events *events, struct sw_err *err)
{
    struct container_exec *x;
    char text[64];

    if (is_refused(err))
        return err->code;
    assert_null(probe_of(c));
    assert_int_equal(c->state, CONTAINER_RUNNING);
    (void)snprintf(text, sizeof(text), "probe %s", opts->argv[0]);
    record_call(text);
    x = calloc(1, sizeof(*x));
    assert_non_null(x);
    *x = (struct container_exec){ world.probe, c, *events };
    *out = world.probe = x;
    return 0;
}

int container_exec_signal(struct container_exec *x, int signo, struct sw_err *err)
{
    char text[64];

    (void)err;
    assert_ptr_equal(x, probe_of(x->c));
    (void)snprintf(text, sizeof(text), "signal %d", signo);
    record_call(text);
    return 0;
}

void container_exec_free(struct container_exec *x)
{
    struct container_exec **p = &world.probe;

    if (x == NULL)
        return;
    for (; *p != x; p = &(*p)->next)
        assert_non_null(*p);
    *p = x->next;
    free(x);
}

void world_probe(struct world *w, int code, const char *text)
{
    struct container_exec *x = w->probe;

    assert_non_null(x);
    x->ev.output(x, CONTAINER_STDOUT, (const uint8_t *)text, strlen(text), x->ev.data);
    x->ev.exited(x, code, x->ev.data);
}

/* ---- logs ------------------------------------------------------------------------------------ */

typedef void log_batch(struct container_log *log, int status,
                       const struct container_log_entry *entries, size_t n, void *data);

struct container_log {
    log_batch *batch;
    void *data;
};

int container_log_open(struct container_log **out, struct container_host *host, const char *bundle,
                       const struct container_log_options *opts, struct sw_err *err)
{
    (void)host;
    (void)opts;
    if (!world.has_log)
        return sw_err_set(err, SW_E_NOT_FOUND, "no log in %s", bundle);
    *out = world.log = calloc(1, sizeof(**out));
    return 0;
}

void container_log_next(struct container_log *log, log_batch *batch, void *data)
{
    *log = (struct container_log){ batch, data };
}

void container_log_close(struct container_log *log)
{
    free(log);
    world.log = NULL;
}

void world_log(struct world *w, const char *line)
{
    struct container_log_entry e = { .p = (const uint8_t *)line, .len = line ? strlen(line) : 0 };

    assert_non_null(w->log);
    w->log->batch(w->log, 0, &e, line != NULL, w->log->data);
}

/* ---- answers --------------------------------------------------------------------------------- */

static void answer_container(struct pending *o, const struct sw_err *err)
{
    struct container *c = o->c;

    assert(c != NULL);
    if (c->state == CONTAINER_DEAD)
        return; /* it exited before the shim got to the request */
    if (o->kind == START)
        c->sandbox->start_sent = false;
    if (err->code != 0) {
        end(c->sandbox, 127, 0);
        c->state = CONTAINER_DEAD;
        c->ev.failed(c, 127, err, c->ev.data);
    } else if (o->kind == CREATE) {
        c->state = c->sandbox->state = CONTAINER_CREATED;
        c->ev.created(c, c->sandbox->pid, c->ev.data);
    } else if (o->kind == START) {
        c->state = c->sandbox->state = CONTAINER_RUNNING;
        c->ev.started(c, c->sandbox->pid, sw_now_ns(), c->ev.data);
    } else if (o->kind == ADOPT) {
        report_adopted(c);
    } else if (c->sandbox->state != CONTAINER_DEAD) {
        end(c->sandbox, 143, 15);
        report_exit(c);
    }
}

static void answer(struct pending *o, const struct sw_err *err)
{
    if (o->kind == FETCH) {
        world.no_image &= err->code != 0 || world.fetch_brings_nothing;
        o->fetched(o->arg, err);
    } else if (o->kind == ATTACH) {
        answer_attach(o, err);
    } else if (o->kind == REMOVE) {
        o->removed(err->code, err, o->arg);
    } else if (o->kind == READOPT) {
        answer_readopt(o, err);
    } else if (o->kind == CHANGE) {
        answer_change(o, err);
    } else {
        answer_container(o, err);
    }
}

/* Return: false if no request can be completed. */
static bool answer_first(struct world *w, const struct sw_err *err)
{
    struct pending **p = &w->open;
    struct pending *o;

    while (*p != NULL && (*p)->kind == ADOPT && w->is_silent)
        p = &(*p)->next;
    o = *p;
    if (o == NULL)
        return false;
    *p = o->next;
    answer(o, err);
    free(o);
    return true;
}

void world_answer_now(struct world *w)
{
    struct sw_err err = { 0 };

    assert_true(answer_first(w, &err));
}

void world_answer_nth(struct world *w, unsigned nth, const struct sw_err *err)
{
    static const struct sw_err none = { 0 };
    struct pending **p = &w->open;
    struct pending *o = w->open;
    unsigned n = 0;

    for (const struct pending *i = w->open; i != NULL; i = i->next)
        n++;
    if (n == 0)
        return;
    for (nth %= n; nth > 0; nth--)
        o = o->next;
    while (*p != o && (o->c == NULL || (*p)->c != o->c)) /* a shim reads its requests in order */
        p = &(*p)->next;
    o = *p;
    if (o->kind == ADOPT && w->is_silent)
        return;
    *p = o->next;
    answer(o, o->kind == STOP || o->kind == ADOPT ? &none : err); /* these two cannot fail */
    free(o);
}

void world_start_late(struct world_sandbox *b, const struct sw_err *err)
{
    struct pending o = { .kind = START, .c = b->handle };

    if (b->start_sent && b->state == CONTAINER_CREATED && o.c != NULL &&
        o.c->state == CONTAINER_CREATED)
        answer_container(&o, err);
}

void world_answer(struct world *w)
{
    world_answer_now(w);
    test_clock_pass(0);
}

void world_fail(struct world *w, int code, const char *why)
{
    struct sw_err err;

    (void)sw_err_set(&err, code, "%s", why);
    assert_true(answer_first(w, &err));
    test_clock_pass(0);
}

void world_settle(struct world *w)
{
    struct sw_err err = { 0 };
    unsigned n = 0;

    do {
        assert_true(++n < 1000);
        test_clock_pass(0);
    } while (answer_first(w, &err));
}

void world_exit_now(struct world_sandbox *b, int code)
{
    end(b, code, 0);
    if (b->handle != NULL)
        report_exit(b->handle);
}

void world_exit(struct world_sandbox *b, int code)
{
    const bool is_watched = b->handle != NULL;

    world_exit_now(b, code);
    if (is_watched)
        test_clock_pass(0);
}

/* ---- the worker ------------------------------------------------------------------------------ */

static void on_report(void *arg, uint64_t task, const Swarm__V1__TaskStatus *s)
{
    const ProtobufCEnumValue *v =
        protobuf_c_enum_descriptor_get_value(&swarm__v1__task_state__descriptor, (int)s->state);
    struct world *w = arg;

    assert_int_not_equal(task, 0);
    assert_true(strlen(w->states) + strlen(v->name) < sizeof(w->states));
    strcat(strcat(w->states, v->name + strlen("TASK_")), ", ");
    (void)snprintf(w->why, sizeof(w->why), "%s", s->err);
    (void)snprintf(w->output, sizeof(w->output), "%s", s->output);
    w->interrupted = s->interrupted;
    w->exit_code = s->exit_code;
    w->reported_ns = (int64_t)s->timestamp_ns;
}

static void on_begun(void *arg)
{
    ((struct world *)arg)->begun++;
}

static int check_claim(void *arg, const Swarm__V1__VolumeClaim *claim, struct sw_err *err)
{
    return volume_check_claim(((struct world *)arg)->volumes, claim, false, err);
}

static void store_claim(void *arg, const Swarm__V1__VolumeClaim *claim)
{
    volume_store_claim(((struct world *)arg)->volumes, claim);
}

static int await_token(void *arg, const char *name, struct sw_err *err)
{
    return volume_await_token(((struct world *)arg)->volumes, name, err);
}

void world_begin(struct world *w)
{
    const struct ctr_table_options b = { .volumes = w->volumes,
                                         .events = w->events,
                                         .data_dir = w->dir,
                                         .hostname = "node1",
                                         .fetch_image = fetch_image,
                                         .arg = w };
    struct worker_options o = { .hostname = "node1", .report = on_report, .arg = w };
    struct sw_err err;

    assert_int_equal(ctr_table_new(&w->ctr_table, &b, &err), 0);
    o.ctr_table = w->ctr_table;
    o.resources = (const char *const[]){ "gpu=a", "gpu=b" };
    o.n_resources = 2;
    o.find_written = w->find_written;
    if (w->volumes != NULL) {
        o.check_claim = check_claim;
        o.store_claim = store_claim;
        o.await_token = await_token;
    }
    assert_int_equal(worker_new(&w->worker, &o, &err), 0);
    worker_start(w->worker, on_begun, w);
}

void world_end(struct world *w)
{
    worker_free(w->worker);
    w->worker = NULL;
    ctr_table_free(w->ctr_table);
    w->ctr_table = NULL;
    world_settle(w); /* runs the callbacks that outlive the table */
    for (size_t i = 0; i < w->n_sandboxes; i++)
        if (w->sandbox[i].network != WORLD_DETACHED)
            w->sandbox[i].network = WORLD_ORPHANED;
}

void world_assign(struct world *w, Swarm__V1__TaskState desired)
{
    Swarm__V1__Assignments a = SWARM__V1__ASSIGNMENTS__INIT;

    w->task.desired = desired;
    a.tasks = (Swarm__V1__AssignedTask *[]){ &w->task };
    a.n_tasks = 1;
    worker_assign(w->worker, &a);
}

struct world_sandbox *world_run(struct world *w)
{
    world_assign(w, STATE(RUNNING));
    world_settle(w);
    w->calls[0] = w->states[0] = '\0';
    return &w->sandbox[w->n_sandboxes - 1];
}

void world_expect_calls(struct world *w, const char *want)
{
    assert_string_equal(w->calls, want);
    w->calls[0] = '\0';
}

void world_expect_states(struct world *w, const char *want)
{
    assert_string_equal(w->states, want);
    w->states[0] = '\0';
}

int world_setup(void **state)
{
    struct world *w = &world;

    memset(w, 0, sizeof(*w));
    test_clock_reset();
    test_heap_init(&w->heap);
    (void)snprintf(w->dir, sizeof(w->dir), "/tmp/swarm-worker-XXXXXX");
    assert_non_null(mkdtemp(w->dir));
    w->task = (Swarm__V1__AssignedTask)SWARM__V1__ASSIGNED_TASK__INIT;
    w->spec = (Swarm__V1__TaskSpec)SWARM__V1__TASK_SPEC__INIT;
    w->container = (Swarm__V1__ContainerSpec)SWARM__V1__CONTAINER_SPEC__INIT;
    w->task.key = 7;
    w->task.spec = &w->spec;
    w->spec.container = &w->container;
    world_begin(w);
    world_settle(w);
    *state = w;
    return 0;
}

int world_teardown(void **state)
{
    struct world *w = *state;
    struct sw_err err;

    world_end(w);
    assert_int_equal(sw_remove_tree(w->dir, &err), 0);
    test_heap_check(&w->heap);
    test_heap_fini(&w->heap);
    return 0;
}
