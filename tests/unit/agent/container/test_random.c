/* SPDX-License-Identifier: Apache-2.0
 * A property test of the container state machine.
 *
 * Each run makes STEPS random steps against the fake sandbox and network: requests of three kinds of
 * owner (tasks, standalone containers, and direct callers of ctr.h such as a build step), results
 * and failures in any order, health checks, process exits, the passing of time, and restarts of
 * swarmd. It checks:
 *
 * 1. No assertion of the state machine fails.
 * 2. Every operation, request, network change and wait is answered exactly once.
 * 3. Whenever nothing is pending, each container's stage, network and database record match the fake
 *    sandbox, and every living sandbox belongs to a container.
 * 4. After all containers are removed, no sandbox, network, record, timer or allocation is left.
 * 5. Over all runs, every transition of the table in state.c occurs.
 *
 * In every third run, allocations and database writes fail as well. A record may then be out of
 * date and a sandbox may be left for the next swarmd, so of property 3 only the stages are checked.
 *
 * A run depends only on its seed. SWARM_TEST_SEED sets the first seed and SWARM_TEST_RUNS the number
 * of runs; with either of them, property 5 is not checked. A failure prints the seed of its run. */
#include <arpa/inet.h>
#include <netdb.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <uv.h>

#include "agent/container/ctr_priv.h"
#include "agent/container/monitor/listening.h"
#include "agent/container/standalone.h"
#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "proto/pb.h"
#include "tests/lib/test_rounds.h"
#include "tests/unit/agent/cluster/worker/world.h"

#define RUNS        TEST_ROUNDS(300)
#define STEPS       500
#define SLOTS       2 /* containers of each kind of owner at a time */
#define LOOKUPS_MAX 64
#define QUERIES_MAX 16

/* A caller of ctr.h. */
struct owner {
    struct ctr *ctr;
    unsigned open; /* SW_BIT() of each operation that has not been answered */
    bool wants_files, files_pending;
};

struct assignment {
    uint64_t key; /* 0: none */
    Swarm__V1__TaskState desired;
};

struct lookup {
    uv_getaddrinfo_t *req;
    uv_getaddrinfo_cb cb;
};

struct ctr_listening_query {
    void (*done)(void *arg, const struct ctr_listening *found); /* NULL: this entry is free */
    void *arg;
};

static struct {
    uint64_t random;
    struct standalone_table *standalone;
    bool adopted;
    bool has_faults; /* allocations and database writes fail in this run */
    bool is_disk_full;
    struct owner owner[SLOTS];
    struct assignment task[SLOTS];
    uint64_t last_task;
    unsigned created; /* containers so far */
    unsigned n_calls;
    unsigned answers[STEPS + WORLD_SANDBOXES]; /* for each standalone request and network change */
    struct ctr_wait wait;
    struct ctr *waited_for;
    struct lookup lookups[LOOKUPS_MAX];
    unsigned n_lookups;
    struct ctr_listening_query queries[QUERIES_MAX];
} t;

static unsigned long long seed;
static char seed_hint[80]; /* how to repeat the current run */
static size_t seed_hint_len;
static unsigned reached[CTR_STAGES]; /* SW_BIT() of the stages entered from each stage */
static const struct sw_err success = { 0 };

/* SplitMix64. */
static unsigned below(size_t n)
{
    uint64_t z = t.random += UINT64_C(0x9e3779b97f4a7c15);

    z = (z ^ z >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    z = (z ^ z >> 27) * UINT64_C(0x94d049bb133111eb);
    return (unsigned)((z ^ z >> 31) % n);
}

static bool one_in(unsigned n)
{
    return below(n) == 0;
}

static const struct sw_err *outcome(void)
{
    static const struct sw_err failures[] = { { SW_E_UNAVAILABLE, "temporary failure" },
                                              { SW_E_CONFLICT, "permanent failure" } };

    return one_in(7) ? &failures[below(2)] : &success;
}

/* ---- replaced functions ---------------------------------------------------------------------- */

void __real_ctr_go(struct ctr *ctr, enum ctr_stage next);
void __wrap_ctr_go(struct ctr *ctr, enum ctr_stage next);
void __wrap_sw_random(void *out, size_t n);
int __real_node_db_run(sqlite3_stmt *s);
int __wrap_node_db_run(sqlite3_stmt *s);

int __wrap_node_db_run(sqlite3_stmt *s)
{
    return t.is_disk_full ? -1 : __real_node_db_run(s);
}

void __wrap_ctr_go(struct ctr *ctr, enum ctr_stage next)
{
    reached[ctr->stage] |= SW_BIT(next);
    __real_ctr_go(ctr, next);
}

/* Container ids decide the order of adoption. */
void __wrap_sw_random(void *out, size_t n)
{
    for (size_t i = 0; i < n; i++)
        ((uint8_t *)out)[i] = (uint8_t)below(256);
}

__typeof__(ctr_listening_query) __wrap_ctr_listening_query;
__typeof__(ctr_listening_cancel) __wrap_ctr_listening_cancel;

struct ctr_listening_query *
__wrap_ctr_listening_query(const struct ctr *ctr, bool with_connections,
                           void (*done)(void *arg, const struct ctr_listening *found), void *arg)
{
    struct ctr_listening_query *q = t.queries;

    (void)ctr;
    (void)with_connections;
    while (q->done != NULL)
        assert_true(++q < t.queries + QUERIES_MAX);
    *q = (struct ctr_listening_query){ done, arg };
    return q;
}

void __wrap_ctr_listening_cancel(struct ctr_listening_query *q)
{
    if (q != NULL)
        q->done = NULL;
}

static void answer_queries(void)
{
    for (size_t i = 0; i < QUERIES_MAX; i++) {
        const struct ctr_listening_query q = t.queries[i];

        t.queries[i].done = NULL;
        if (q.done != NULL)
            q.done(q.arg, &(struct ctr_listening){ .ports = { 80 }, .n = below(2) });
    }
}

/* SQLite syncs at each simulated restart, which would take most of the test's time. */
int fsync(int fd)
{
    (void)fd;
    return 0;
}

int fdatasync(int fd)
{
    return fsync(fd);
}

int uv_getaddrinfo(uv_loop_t *loop, uv_getaddrinfo_t *req, uv_getaddrinfo_cb cb, const char *node,
                   const char *service, const struct addrinfo *hints)
{
    (void)loop;
    (void)node;
    (void)service;
    (void)hints;
    assert_true(t.n_lookups < LOOKUPS_MAX);
    t.lookups[t.n_lookups++] = (struct lookup){ req, cb };
    return 0;
}

int uv_cancel(uv_req_t *req)
{
    (void)req;
    return UV_EBUSY;
}

void uv_freeaddrinfo(struct addrinfo *ai)
{
    (void)ai;
}

static void answer_lookup(bool found)
{
    struct sockaddr_in in = { .sin_family = AF_INET };
    struct addrinfo ai = { .ai_family = AF_INET, .ai_addr = (struct sockaddr *)&in };
    const struct lookup l = t.lookups[--t.n_lookups];

    l.cb(l.req, found ? 0 : UV_EAI_NONAME, found ? &ai : NULL);
}

/* ---- configurations -------------------------------------------------------------------------- */

/* Appends a new message to a repeated field. */
#define ADD(msg, field, type)                                                                      \
    added(&(msg)->n_##field, &(msg)->field, &swarm__v1__##type##__descriptor)

static void *added(size_t *n, void *items, const ProtobufCMessageDescriptor *type)
{
    void *item = pb_new(type);

    assert_non_null(item);
    assert_int_equal(pb_add(n, items, item), 0);
    return item;
}

static void set(char **field, const char *text)
{
    assert_int_equal(pb_set_string(field, text), 0);
}

static void add_nfs_volume(Swarm__V1__ContainerSpec *c)
{
    static const char *const options[][2] = { { "type", "nfs" },
                                              { "o", "addr=files.example" },
                                              { "device", ":/export" } };
    Swarm__V1__Mount *m = ADD(c, mounts, mount);

    m->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    set(&m->source, "shared");
    set(&m->target, "/data");
    for (size_t i = 0; i < SW_ARRAY_LEN(options); i++) {
        Swarm__V1__Label *l = ADD(m, volume_driver_opts, label);

        set(&l->key, options[i][0]);
        set(&l->value, options[i][1]);
    }
}

static void add_health_check(Swarm__V1__ContainerSpec *c)
{
    Swarm__V1__HealthConfig h = SWARM__V1__HEALTH_CONFIG__INIT;

    h.test = (char *[]){ TEXT("CMD"), TEXT("check") };
    h.n_test = 2;
    h.interval_ns = 100 * SW_NS_PER_MS;
    h.timeout_ns = 20 * SW_NS_PER_S;
    h.retries = 2;
    c->health = pb_clone(&h);
}

static Swarm__V1__ContainerConfig *random_config(const char *owner)
{
    Swarm__V1__ContainerConfig *s = pb_new(&swarm__v1__container_config__descriptor);

    s->container = pb_new(&swarm__v1__container_spec__descriptor);
    s->options = pb_new(&swarm__v1__standalone_options__descriptor);
    s->restart = pb_new(&swarm__v1__container_restart__descriptor);
    set(&s->owner, owner);
    s->ports_at_start = owner[0] == '\0' || one_in(2);
    s->restart->when = (Swarm__V1__ContainerRestart__When)below(4);
    s->restart->max_attempts = below(3);
    s->options->auto_remove = s->restart->when == 0 && one_in(2);
    if (one_in(4))
        add_nfs_volume(s->container);
    if (one_in(2))
        add_health_check(s->container);
    if (owner[0] == '\0' && world.n_sandboxes > 0 && one_in(5))
        set(&s->options->network_of, world.sandbox[world.n_sandboxes - 1].id);
    if (one_in(5)) {
        Swarm__V1__NetworkAttachment *host = ADD(s, networks, network_attachment);

        host->kind = SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST;
    } else if (one_in(2)) {
        Swarm__V1__PortConfig *port = ADD(s, ports, port_config);

        port->target = 80;
    }
    t.created++;
    return s;
}

static bool may_create(void)
{
    return t.created < WORLD_SANDBOXES - SLOTS;
}

/* ---- direct callers -------------------------------------------------------------------------- */

static void on_done(void *arg, enum ctr_op op, const struct sw_err *err)
{
    struct owner *o = arg;

    assert_true(o->open & SW_BIT(op));
    assert_int_equal(o->open & (SW_BIT(op) - 1), 0); /* a cancelled operation is answered first */
    assert_true(err == NULL || op == CTR_PREPARE || op == CTR_START);
    o->open &= ~SW_BIT(op);
    if (op == CTR_STOP)
        assert_true(o->ctr->container == NULL ||
                    container_state(o->ctr->container) == CONTAINER_DEAD);
    if (op == CTR_REMOVE)
        o->ctr = NULL;
}

static int ask_files(void *arg, struct sw_err *err)
{
    struct owner *o = arg;

    (void)err;
    o->files_pending = o->wants_files;
    return o->wants_files ? 0 : CTR_NO_FILES;
}

static const struct container_file *files(void *arg, size_t *n)
{
    (void)arg;
    *n = 0;
    return NULL;
}

static void drop_files(void *arg)
{
    ((struct owner *)arg)->files_pending = false;
}

static void deliver_files(struct owner *o, const struct sw_err *err)
{
    o->files_pending = false;
    ctr_files_ready(o->ctr, err);
}

static void request(struct owner *o, enum ctr_op op)
{
    o->open |= SW_BIT(op);
    if (op == CTR_PREPARE)
        ctr_prepare(o->ctr);
    else if (op == CTR_START)
        ctr_start(o->ctr);
    else if (op == CTR_STOP)
        ctr_stop(o->ctr, 1000 * below(2));
    else
        ctr_remove(o->ctr);
}

/* Does anything that ctr.h allows, and mostly what brings the container closer to running. */
static void step_owner(struct owner *o)
{
    static const struct ctr_ops ops = {
        .done = on_done, .ask_files = ask_files, .files = files, .drop_files = drop_files
    };
    struct ctr_info i;

    if (o->ctr == NULL && t.adopted && may_create()) {
        o->wants_files = one_in(3);
        o->ctr = ctr_new(world.ctr_table, random_config("test"), &ops, o);
    }
    if (o->ctr == NULL || (o->open & SW_BIT(CTR_REMOVE)))
        return;
    ctr_get_info(o->ctr, &i);
    if (one_in(14)) {
        request(o, CTR_REMOVE);
    } else if (one_in(10) && !(o->open & SW_BIT(CTR_STOP))) {
        request(o, CTR_STOP);
    } else if (o->files_pending) {
        deliver_files(o, outcome());
    } else if (o->open == 0 && !i.restarting) {
        if (i.stage == CTR_DEAD && !one_in(4))
            ctr_reset(o->ctr);
        request(o, (i.stage == CTR_PREPARED) != one_in(8) ? CTR_START : CTR_PREPARE);
    }
}

/* ---- standalone containers ------------------------------------------------------------------- */

static void *new_call(void)
{
    assert_true(t.n_calls < SW_ARRAY_LEN(t.answers));
    return &t.answers[t.n_calls++];
}

static void on_answer(void *arg, const struct sw_err *err)
{
    (void)err;
    assert_int_equal(++*(unsigned *)arg, 1);
}

static void on_created(void *arg, const char *id, const struct sw_err *err)
{
    assert_true((id == NULL) == (err != NULL));
    on_answer(arg, err);
}

static void on_wait_over(struct ctr_wait *w, int code)
{
    (void)w;
    (void)code;
    assert_non_null(t.waited_for);
    t.waited_for = NULL;
}

struct standalones {
    struct ctr *v[WORLD_SANDBOXES];
    size_t n;
};

static void collect(void *arg, const struct standalone *p)
{
    struct standalones *all = arg;

    all->v[all->n++] = standalone_ctr(p);
}

static void ask(const struct ctr *ctr, enum standalone_action what, bool force)
{
    struct standalone_request r = { .what = what, .force = force, .done = on_answer };

    r.signo = one_in(3) ? SIGINT : 0;
    r.grace_ms = 1000 * (int64_t)below(2);
    r.arg = new_call();
    standalone_request(standalone_find(t.standalone, ctr->id), &r);
}

static void change_networks(struct ctr *ctr)
{
    static const struct ctr_network nets[] = { { "a", "1111", "bridge", 0 },
                                               { "b", "2222", "bridge", 0 } };
    const struct ctr_network *n = &nets[below(2)];
    Swarm__V1__NetworkAttachment *at;

    if (ctr_has_no_interfaces(ctr))
        return; /* the API refuses that */
    if (ctr_is_connected(ctr_spec(ctr), n)) {
        ctr_disconnect(ctr, n, on_answer, new_call());
        return;
    }
    at = pb_new(&swarm__v1__network_attachment__descriptor);
    set(&at->name, n->name);
    ctr_connect(ctr, n, at, on_answer, new_call());
}

static void change_policy(struct ctr *ctr)
{
    Swarm__V1__ContainerConfig *s = pb_clone(ctr_spec(ctr));

    if (!s->options->auto_remove)
        s->restart->when = (Swarm__V1__ContainerRestart__When)below(4);
    assert_int_equal(ctr_update_config(ctr, s), 0);
}

static void step_standalone(void)
{
    struct standalones all = { .n = 0 };
    const unsigned slot = below(SLOTS);
    const unsigned what = below(20);
    struct ctr *ctr;
    struct sw_err err;

    standalone_table_each(t.standalone, collect, &all);
    if (slot >= all.n && may_create())
        assert_int_equal(
            standalone_create(t.standalone, random_config(""), on_created, new_call(), &err), 0);
    if (slot >= all.n || all.v[slot]->id[0] == '\0')
        return;
    ctr = all.v[slot];
    if (what < 6) {
        ask(ctr, STANDALONE_START, false);
    } else if (what < 9) {
        ask(ctr, STANDALONE_RESTART, false);
    } else if (what < 11) {
        ask(ctr, STANDALONE_STOP, false);
    } else if (what < 12) {
        ask(ctr, STANDALONE_REMOVE, one_in(2));
    } else if (what < 16) {
        change_networks(ctr);
    } else if (what < 17) {
        change_policy(ctr);
    } else if (what < 18) {
        ctr_disable_restart(ctr);
    } else if (t.waited_for == NULL) {
        t.wait = (struct ctr_wait){ .until = (enum ctr_until)below(3), .done = on_wait_over };
        if (ctr_wait(ctr, &t.wait))
            t.waited_for = ctr;
    }
}

/* ---- tasks ----------------------------------------------------------------------------------- */

/* The key decides the configuration, which must be the same in every assignment. */
static void add_task(Swarm__V1__Assignments *a, uint64_t key, Swarm__V1__TaskState desired)
{
    Swarm__V1__AssignedTask *task = ADD(a, tasks, assigned_task);

    task->key = key;
    task->desired = desired;
    task->spec = pb_clone(&world.spec);
    task->in_place = key & 1;
    if (key & 2) {
        Swarm__V1__PortConfig *port = ADD(task, ports, port_config);

        port->mode = SWARM__V1__PORT_CONFIG__MODE__HOST;
        port->target = 80;
    }
    if (key & 4) {
        Swarm__V1__NetworkAttachment *at = ADD(task, networks, network_attachment);

        at->network = 5;
        if (key % 3 == 0)
            at->kind = SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST;
    }
    if (key % 5 == 0)
        add_nfs_volume(task->spec->container);
    if (key % 7 < 3)
        add_health_check(task->spec->container);
}

static void assign_tasks(void)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__Assignments *a = pb_new(&swarm__v1__assignments__descriptor);

    a->complete = true;
    for (size_t i = 0; i < SLOTS; i++)
        if (t.task[i].key != 0)
            add_task(a, t.task[i].key, t.task[i].desired);
    worker_assign(world.worker, a);
}

static void step_task(struct assignment *task)
{
    if (task->key == 0 && may_create()) {
        t.created++;
        task->key = t.last_task += 1 + below(8);
        task->desired = one_in(2) ? STATE(READY) : STATE(RUNNING);
    } else if (one_in(5)) {
        task->key = 0;
    } else if (task->desired != STATE(SHUTDOWN)) {
        task->desired = one_in(8) ? STATE(SHUTDOWN) : STATE(RUNNING);
    }
    if (t.adopted) /* the session with the managers is opened after adoption */
        assign_tasks();
}

/* ---- the node -------------------------------------------------------------------------------- */

static bool is_alive(const struct world_sandbox *b)
{
    return b != NULL && b->state != CONTAINER_DEAD;
}

static struct world_sandbox *random_living(void)
{
    struct world_sandbox *living[WORLD_SANDBOXES];
    size_t n = 0;

    for (size_t i = 0; i < world.n_sandboxes; i++)
        if (is_alive(&world.sandbox[i]))
            living[n++] = &world.sandbox[i];
    return n > 0 ? living[below(n)] : NULL;
}

static void start_all_late(void)
{
    for (size_t i = 0; i < world.n_sandboxes; i++)
        world_start_late(&world.sandbox[i], outcome());
}

static void check_all_answered(void)
{
    for (unsigned i = 0; i < t.n_calls; i++)
        assert_int_equal(t.answers[i], 1);
}

static void stop_swarmd(void)
{
    standalone_table_free(sw_steal(t.standalone));
    world_end(&world);
    while (t.n_lookups > 0)
        answer_lookup(true);
    memset(t.owner, 0, sizeof(t.owner)); /* the next swarmd removes their containers */
    check_all_answered();
    for (size_t i = 0; i < QUERIES_MAX; i++)
        assert_null(t.queries[i].done);
    assert_null(t.waited_for);
}

static void start_swarmd(void)
{
    world.begun = 0;
    t.adopted = false;
    world_begin(&world);
    t.standalone = standalone_table_new(NULL, world.ctr_table);
}

static void restart_swarmd(void)
{
    const bool reboot = one_in(6);

    stop_swarmd();
    for (size_t i = 0; i < world.n_sandboxes; i++) {
        struct world_sandbox *b = &world.sandbox[i];

        if (is_alive(b) && (reboot || one_in(8))) {
            world_exit_now(b, (int)below(2));
            b->exit.interrupted = reboot;
        }
    }
    world.is_silent = one_in(6);
    start_swarmd();
}

/* After every step. */
static void check_step(void)
{
    world.calls[0] = world.states[0] = '\0';
    if (world.begun > 0 && !t.adopted) {
        t.adopted = true;
        standalone_table_ready(t.standalone);
        assign_tasks();
    }
    sw_list_each(l, &world.ctr_table->list)
    {
        const struct ctr *ctr = sw_list_entry(l, struct ctr, link);
        const bool in_operation = ctr->stage == CTR_STARTING ||
                                  (ctr->stage >= CTR_RESOLVING && ctr->stage <= CTR_ATTACHING);

        assert_true(in_operation == (ctr->work == CTR_WORK_PREPARE || ctr->work == CTR_WORK_START));
        assert_true(!t.adopted || ctr->work != CTR_WORK_ADOPT);
        if (ctr->stage == CTR_RUNNING)
            assert_int_equal(container_state(ctr->container), CONTAINER_RUNNING);
    }
}

/* ---- when nothing is pending ----------------------------------------------------------------- */

/* Everything succeeds until nothing has been requested for longer than the longest back-off. */
static void settle(void)
{
    world.is_silent = world.no_image = world.refuse_next = false;
    for (unsigned rounds = 0, quiet = 0; quiet < 8 || t.n_lookups > 0; rounds++) {
        /* A container that joins a removed one is tried again without end, each time with a lookup. */
        bool busy = world.open != NULL || (t.n_lookups > 0 && rounds < 100) || !t.adopted;

        assert_true(rounds < 200);
        while (t.n_lookups > 0)
            answer_lookup(true);
        answer_queries();
        for (size_t i = 0; i < SLOTS; i++) {
            busy |= t.owner[i].files_pending;
            if (t.owner[i].files_pending)
                deliver_files(&t.owner[i], &success);
        }
        world_settle(&world);
        while (world.probe != NULL)
            world_probe(&world, 0, "");
        check_step();
        quiet = busy ? 0 : quiet + 1;
        test_clock_pass(busy ? 300 : 10000);
    }
}

static void check_record(void *arg, const char *id, Swarm__V1__ContainerRecord *record)
{
    const struct ctr *ctr = ctr_table_find(world.ctr_table, id);

    assert_non_null(ctr);
    assert_true(pb_equal(record, ctr->record));
    pb_free(record);
    ++*(size_t *)arg;
}

static void check_task(void *arg, const struct worker_task *task)
{
    const bool runs =
        task->container != NULL && container_state(task->container) == CONTAINER_RUNNING;

    (void)arg;
    assert_true(runs == (task->status->state == STATE(RUNNING)));
}

static void check_container(const struct ctr *ctr, const struct world_sandbox *b)
{
    const Swarm__V1__ContainerConfig *s = ctr_spec(ctr);
    const enum container_state state = b != NULL ? b->state : CONTAINER_DEAD;
    size_t n_networks = 0;

    assert_true(ctr->work == CTR_WORK_NONE && !ctr->stopping && ctr->answers_due == 0);
    assert_true(ctr->refs == 1 && !ctr->holds_files);
    assert_true((ctr->stage == CTR_RUNNING) == (state == CONTAINER_RUNNING));
    assert_true((ctr->stage == CTR_PREPARED || ctr->stage == CTR_BROKEN) ==
                (state == CONTAINER_CREATED));
    if (t.has_faults)
        return;
    if (s->owner[0] == '\0' && s->options->auto_remove)
        assert_false(ctr->stage == CTR_DEAD && ctr->exit.started);
    if (ctr->network != CTR_NETWORK_ATTACHED || ctr_has_no_interfaces(ctr)) {
        assert_true(b == NULL || b->network == WORLD_DETACHED);
        return;
    }
    for (size_t i = 0; i < s->n_networks; i++)
        n_networks += s->networks[i]->kind != SWARM__V1__NETWORK_ATTACHMENT__KIND__BRIDGE;
    assert_int_equal(b->network, WORLD_ATTACHED);
    assert_int_equal(b->n_networks, n_networks);
}

static void check_settled(void)
{
    size_t n_sandboxes = 0;
    size_t n_records = 0;
    struct sw_err err;

    settle();
    check_all_answered();
    for (size_t i = 0; i < SLOTS; i++)
        assert_int_equal(t.owner[i].open, 0);
    if (t.waited_for != NULL && t.wait.until == CTR_NOT_RUNNING)
        assert_int_equal(t.waited_for->stage, CTR_RUNNING);
    for (size_t i = 0; i < world.n_sandboxes; i++) {
        const struct world_sandbox *b = &world.sandbox[i];
        const struct ctr *ctr = ctr_table_find(world.ctr_table, b->id);

        assert_true((ctr == NULL) == b->removed || t.has_faults);
        if (ctr != NULL)
            check_container(ctr, b);
        else
            assert_int_equal(b->network, WORLD_DETACHED);
        n_sandboxes += ctr != NULL;
    }
    worker_each(world.worker, check_task, NULL);
    if (t.has_faults)
        return;
    assert_int_equal(records_each(&world.ctr_table->records, check_record, &n_records, &err), 0);
    assert_true(n_records >= n_sandboxes);
}

static void remove_all(void)
{
    struct standalones all = { .n = 0 };

    memset(t.task, 0, sizeof(t.task));
    assign_tasks();
    for (size_t i = 0; i < SLOTS; i++)
        if (t.owner[i].ctr != NULL)
            request(&t.owner[i], CTR_REMOVE);
    standalone_table_each(t.standalone, collect, &all);
    for (size_t i = 0; i < all.n; i++)
        ask(all.v[i], STANDALONE_REMOVE, true);
    check_settled();
    assert_true(sw_list_empty(&world.ctr_table->list));
}

/* ---- runs ------------------------------------------------------------------------------------ */

/* Only the steps in which the test itself allocates nothing have faults. Adoption does not
 * recover from a failed allocation, so it gets none. */
static void begin_faults(void)
{
    if (!t.has_faults)
        return;
    t.is_disk_full = one_in(12);
    if (t.adopted && one_in(3))
        test_heap_fail_nth(&world.heap, 1 + below(4));
}

static void end_faults(void)
{
    t.is_disk_full = false;
    test_heap_fail_nth(&world.heap, 0);
}

static void step(void)
{
    static const unsigned pauses_ms[] = { 50, 100, 250, 1000, 4000, 14000 };
    const unsigned what = below(200);
    struct world_sandbox *b = random_living();

    if (what < 106 || (what >= 170 && what < 191))
        begin_faults();
    if (what < 8 && world.probe != NULL)
        world_probe(&world, (int)below(2), "output");
    else if (what < 62)
        world_answer_nth(&world, below(16), outcome());
    else if (what < 68)
        answer_queries();
    else if (what < 92)
        test_clock_pass(0);
    else if (what < 106)
        test_clock_pass(pauses_ms[below(SW_ARRAY_LEN(pauses_ms))]);
    else if (what < 130)
        step_owner(&t.owner[below(SLOTS)]);
    else if (what < 158)
        step_standalone();
    else if (what < 170)
        step_task(&t.task[below(SLOTS)]);
    else if (what < 178 && b != NULL)
        world_exit_now(b, (int)below(2));
    else if (what < 186)
        start_all_late();
    else if (what < 191 && t.n_lookups > 0)
        answer_lookup(!one_in(5));
    else if (what == 191 || what == 192)
        world.refuse_next = true;
    else if (what == 193)
        world.no_image = true;
    else if (what == 194)
        world.is_silent = world.no_image = false;
    else if (what == 195)
        check_settled();
    else if (what > 195)
        restart_swarmd();
    end_faults();
    check_step();
}

static void run(void)
{
    void *state;

    memset(&t, 0, sizeof(t));
    t.random = seed;
    t.has_faults = seed % 3 == 0;
    seed_hint_len = (size_t)snprintf(seed_hint, sizeof(seed_hint),
                                     "to repeat: SWARM_TEST_SEED=%llu SWARM_TEST_RUNS=1\n", seed);
    assert_int_equal(world_setup(&state), 0);
    world.has_net_results = true;
    t.standalone = standalone_table_new(NULL, world.ctr_table);
    check_step();
    for (unsigned i = 0; i < STEPS; i++)
        step();
    check_settled();
    remove_all();
    stop_swarmd();
    assert_int_equal(world_teardown(&state), 0);
    test_clock_reset();
}

static void check_every_transition_was_reached(void)
{
    unsigned total = 0;
    unsigned missed = 0;

    for (unsigned from = 0; from < CTR_STAGES; from++) {
        for (unsigned to = 0; to < CTR_STAGES; to++) {
            if (!(ctr_stages[from].next & SW_BIT(to)))
                continue;
            total++;
            if (reached[from] & SW_BIT(to))
                continue;
            missed++;
            print_message("not reached: %s -> %s\n", ctr_stages[from].name, ctr_stages[to].name);
        }
    }
    print_message("reached %u of %u transitions\n", total - missed, total);
    assert_int_equal(missed, 0);
}

/* Also the handler of SIGABRT, which a failed assert() in the product raises. */
static void print_seed(int signo)
{
    (void)signo;
    if (write(STDERR_FILENO, seed_hint, seed_hint_len) < 0)
        return;
}

static void random_sequences_keep_the_state_machine_consistent(void **state)
{
    const char *first = getenv("SWARM_TEST_SEED");
    const char *count = getenv("SWARM_TEST_RUNS");
    const unsigned long runs = sw_uint_or(count, RUNS);

    (void)state;
    seed = sw_uint_or(first, 1);
    print_message("%lu runs, starting with seed %llu\n", runs, seed);
    for (unsigned long i = 0; i < runs; i++, seed++)
        run();
    if (TEST_ALL_ROUNDS && first == NULL && count == NULL)
        check_every_transition_was_reached();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(random_sequences_keep_the_state_machine_consistent),
    };
    const char *count = getenv("SWARM_TEST_RUNS");
    int failed;

    /* Each injected failure logs a warning. A single run is traced instead. */
    sw_log_init("test", count != NULL && strcmp(count, "1") == 0 ? SW_LOG_DEBUG : SW_LOG_ERROR);
    (void)signal(SIGABRT, print_seed);
    failed = cmocka_run_group_tests(tests, NULL, NULL);
    if (failed != 0)
        print_seed(0);
    return failed;
}
