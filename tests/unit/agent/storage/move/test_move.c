/* SPDX-License-Identifier: Apache-2.0
 * Tests of a volume move between two nodes in one process. The test gives the leader's orders. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/storage/move/move_priv.h"
#include "agent/volume/local.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/crypto/secret.h"
#include "common/io/file.h"
#include "common/io/remove.h"
#include "common/rpc/rpc.h"
#include "swarm/v1/dispatcher.pb-c.h"
#include "tests/lib/test_arbitrary.h"
#include "tests/lib/test_rpc_pair.h"

#define MOVE_ID   7
#define BIG_BYTES (6u << 20) /* more than the socket and the stream hold */
#define TEXT(s)   ((char *)(uintptr_t)(s))

struct node {
    struct fixture *f;
    char dir[64];
    struct sw_id id;
    struct volumes *volumes;
    struct moves *moves;
    struct move_users users;
    bool forbidden; /* by its policy */
    Swarm__V1__VolumeMoveOrder__Step reached;
    char error[SW_ERR_MSG_MAX];
    char waiting[SW_ERR_MSG_MAX];
    bool was_frozen; /* for its orders */
};

struct fixture {
    uv_loop_t loop;
    struct sw_timer tick;
    struct node source;
    struct node target;
    struct sw_id dialer; /* who the source sees */
    struct sw_rpc_method method;
    struct sw_rpc_conn *served; /* the source's end of the connection */
    char image[64];             /* the last that was asked for */
    struct sw_err err;
};

/* ---- the rest of a node ---------------------------------------------------------------------- */

static bool list_containers(void *arg, const char *name, void (*seen)(void *, const char *),
                            void *seen_arg)
{
    const struct node *n = arg;

    (void)name;
    if (n->users.standalone != NULL)
        seen(seen_arg, n->users.standalone);
    return true;
}

static int check_policy(void *arg, struct sw_err *err)
{
    return ((struct node *)arg)->forbidden ? sw_err_set(err, SW_E_INVALID, "forbidden") : 0;
}

static bool users(void *arg, const char *volume, struct move_users *out)
{
    (void)volume;
    *out = ((struct node *)arg)->users;
    return true;
}

static void on_served_down(struct sw_rpc_conn *conn, const struct sw_err *err, void *arg)
{
    (void)conn, (void)err;
    ((struct fixture *)arg)->served = NULL;
}

static int dial(void *arg, struct sw_rpc_conn **out, struct sw_rpc_dial *d, struct sw_err *err)
{
    struct fixture *f = ((struct node *)arg)->f;
    const struct sw_rpc_peer peer = {
        .purpose = SW_RPC_NODE, .kind = SW_RPC_WORKER, .role = SW_ROLE_WORKER, .node_id = f->dialer
    };
    const struct test_rpc_end near = { peer, NULL, 0, d->on_up, d->on_down, d->arg, NULL };
    const struct test_rpc_end far = { peer, &f->method, 1, NULL, on_served_down, f, NULL };
    struct sw_rpc_conn *ends[2];

    (void)err;
    assert_true(sw_id_equal(d->expect_node, &f->source.id));
    sw_rpc_conn_close(sw_steal(f->served));
    f->method = (struct sw_rpc_method){ .method = SWARM__V1__METHOD__METHOD_VOLUME_COPY,
                                        .name = "copy",
                                        .allow = SW_RPC_MEMBER,
                                        .on_open = moves_on_copy_stream,
                                        .arg = f->source.moves };
    test_rpc_pair(&f->loop, &near, &far, ends);
    *out = ends[0];
    f->served = ends[1];
    return 0;
}

static void get_image(void *arg, const char *reference, uint64_t task,
                      void (*done)(void *, const struct sw_err *), void *done_arg)
{
    struct fixture *f = ((struct node *)arg)->f;

    (void)task;
    (void)snprintf(f->image, sizeof(f->image), "%s", reference);
    done(done_arg, &(struct sw_err){ 0 });
}

static void report(void *arg, Swarm__V1__VolumeMoveReport *r)
{
    struct node *n = arg;

    assert_int_equal(r->id, MOVE_ID);
    n->reached = r->reached;
    (void)snprintf(n->error, sizeof(n->error), "%s", r->error);
    (void)snprintf(n->waiting, sizeof(n->waiting), "%s", r->waiting);
}

static void start(struct node *n)
{
    const struct volumes_options v = {
        .loop = &n->f->loop, .dir = n->dir, .users = list_containers, .arg = n
    };
    struct moves_options m = { &n->f->loop, NULL, check_policy, users, dial, get_image, report, n };

    assert_int_equal(volumes_new(&n->volumes, &v, &n->f->err), 0);
    m.volumes = n->volumes;
    n->moves = moves_new(&m);
    n->reached = STEP(NONE);
}

static void stop(struct node *n)
{
    if (n == &n->f->source)
        sw_rpc_conn_close(sw_steal(n->f->served));
    moves_free(n->moves);
    volumes_free(n->volumes);
}

static void restart(struct node *n)
{
    stop(n);
    start(n);
}

/* ---- the leader ------------------------------------------------------------------------------ */

static void on_tick(void *arg)
{
    sw_timer_start(&((struct fixture *)arg)->tick, 10);
}

#define RUN_UNTIL(f, condition)                                                                    \
    for (int64_t end_ns = sw_mono_ns() + 60 * SW_NS_PER_S; !(condition);                           \
         (void)uv_run(&(f)->loop, UV_RUN_ONCE))                                                    \
    assert_true(sw_mono_ns() < end_ns)

static void order(struct node *n, Swarm__V1__VolumeMoveOrder__Step step)
{
    struct node *peer = n == &n->f->source ? &n->f->target : &n->f->source;
    Swarm__V1__VolumeMoveImage image = SWARM__V1__VOLUME_MOVE_IMAGE__INIT;
    Swarm__V1__VolumeMoveOrder one = SWARM__V1__VOLUME_MOVE_ORDER__INIT;
    Swarm__V1__VolumeMoveOrders all = SWARM__V1__VOLUME_MOVE_ORDERS__INIT;

    image.image = TEXT("db:1");
    image.digest = TEXT("sha256:ab");
    one.id = MOVE_ID;
    one.step = step;
    one.was_frozen = n->was_frozen && step == STEP(FREEZE);
    one.n_volumes = 2;
    one.volumes = (char *[]){ TEXT("data"), TEXT("wal") };
    one.peer_id = (ProtobufCBinaryData){ SW_ID_BYTES, peer->id.b };
    one.peer_hostname = TEXT("peer");
    one.n_images = 1;
    one.images = (Swarm__V1__VolumeMoveImage *[]){ &image };
    all.n_moves = step != STEP(NONE);
    all.moves = (Swarm__V1__VolumeMoveOrder *[]){ &one };
    n->error[0] = '\0';
    moves_assign(n->moves, &all);
}

static void reach(struct node *n, Swarm__V1__VolumeMoveOrder__Step step)
{
    order(n, step);
    if (step == STEP(NONE)) {
        RUN_UNTIL(n->f, move_find(n->moves, MOVE_ID) == NULL);
    } else {
        RUN_UNTIL(n->f, n->reached == step || n->error[0] != '\0');
    }
    assert_string_equal(n->error, "");
}

#define NAME_TAKEN                                                                                 \
    "the target node already has a volume named data: remove it if you do not need its data, "     \
    "and update the node or the service to try again"

static void fails(struct node *n, Swarm__V1__VolumeMoveOrder__Step step, const char *error)
{
    order(n, step);
    RUN_UNTIL(n->f, n->error[0] != '\0');
    assert_string_equal(n->error, error);
    reach(n, STEP(NONE));
}

/* ---- volumes --------------------------------------------------------------------------------- */

static int create(struct node *n, const char *name)
{
    Swarm__V1__Label label = SWARM__V1__LABEL__INIT;
    Swarm__V1__Label *labels[] = { &label };
    const struct volume_wish wish = { .name = name, .labels = labels, .n_labels = 1 };
    const struct local_volume *v;

    label.key = TEXT("owner");
    label.value = TEXT("shop");
    return local_volume_create(n->volumes, &wish, &v, &n->f->err);
}

/* Return: the result of preparing the volume "data" for a container. */
static int use(struct node *n)
{
    Swarm__V1__ContainerSpec spec = SWARM__V1__CONTAINER_SPEC__INIT;
    Swarm__V1__Mount mount = SWARM__V1__MOUNT__INIT;

    mount.type = SWARM__V1__MOUNT__TYPE__VOLUME;
    mount.source = TEXT("data");
    spec.n_mounts = 1;
    spec.mounts = (Swarm__V1__Mount *[]){ &mount };
    return volumes_provide(n->volumes, &spec, NULL, &n->f->err);
}

static void put(struct node *n, char byte)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/data/_data/file", n->dir);
    SW_CLEANUP(sw_free_ptr) char *bytes = memset(sw_malloc(BIG_BYTES), byte, BIG_BYTES);

    assert_int_equal(sw_file_write(path, bytes, BIG_BYTES, 0600, &n->f->err), 0);
}

static void assert_has(struct node *n, char byte)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/data/_data/file", n->dir);
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;

    assert_int_equal(use(n), 0);
    assert_non_null(local_volume_find(n->volumes, "wal"));
    assert_string_equal(local_volume_find(n->volumes, "data")->record->labels[0]->value, "shop");
    assert_int_equal(sw_file_read(path, BIG_BYTES, &bytes, &n->f->err), 0);
    assert_int_equal(strspn(sw_buf_str(&bytes), (char[]){ byte, 0 }), BIG_BYTES);
}

static void assert_no_state(struct node *n)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/.move-%d", n->dir, MOVE_ID);

    assert_int_equal(access(path, F_OK), -1);
}

static int setup(void **state)
{
    struct fixture *f = test_calloc(1, sizeof(*f));
    struct node *nodes[] = { &f->source, &f->target };

    assert_int_equal(sw_crypto_init(&f->err), 0);
    assert_int_equal(uv_loop_init(&f->loop), 0);
    sw_timer_init(&f->tick, &f->loop, on_tick, f);
    on_tick(f);
    for (size_t i = 0; i < 2; i++) {
        nodes[i]->f = f;
        sw_id_random(&nodes[i]->id);
        strcpy(nodes[i]->dir, "/dev/shm/swarm-move-XXXXXX");
        assert_non_null(mkdtemp(nodes[i]->dir));
        start(nodes[i]);
    }
    f->dialer = f->target.id;
    assert_int_equal(create(&f->source, "data"), 0);
    assert_int_equal(create(&f->source, "wal"), 0);
    put(&f->source, 'a');
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    /* stop() abandons the threads of a move, which would then create their folders again. */
    order(&f->source, STEP(NONE));
    order(&f->target, STEP(NONE));
    RUN_UNTIL(f, move_find(f->source.moves, MOVE_ID) == NULL &&
                     move_find(f->target.moves, MOVE_ID) == NULL);
    stop(&f->source);
    stop(&f->target);
    sw_timer_fini(&f->tick);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    assert_int_equal(sw_remove_tree(f->source.dir, &f->err), 0);
    assert_int_equal(sw_remove_tree(f->target.dir, &f->err), 0);
    test_free(f);
    return 0;
}

/* ---- tests ----------------------------------------------------------------------------------- */

/* With @restarts, the node restarts after each step, and the leader then repeats its order. */
static void take(struct node *n, Swarm__V1__VolumeMoveOrder__Step step, bool restarts, int usable)
{
    reach(n, step);
    if (restarts)
        restart(n);
    assert_int_equal(use(n), usable);
    reach(n, step);
}

static void move_all_the_way(struct fixture *f, bool restarts)
{
    take(&f->source, STEP(SERVE), restarts, 0);
    take(&f->target, STEP(COPY), restarts, SW_E_CONFLICT);
    assert_string_equal(f->err.msg, "volume data is being moved to this node");
    assert_string_equal(f->image, "db:1@sha256:ab");
    put(&f->source, 'b');
    take(&f->source, STEP(FREEZE), restarts, SW_E_CONFLICT);
    assert_int_equal(local_volume_remove(f->source.volumes, "data", true, &f->err), SW_E_CONFLICT);
    take(&f->target, STEP(FINISH), restarts, SW_E_CONFLICT);
    assert_int_equal(local_volumes_count(f->target.volumes), 0);
    take(&f->target, STEP(INSTALL), restarts, 0);
    assert_int_equal(local_volume_remove(f->target.volumes, "data", true, &f->err), SW_E_CONFLICT);
    take(&f->source, STEP(REMOVE), restarts, SW_E_CONFLICT);
    assert_int_equal(create(&f->source, "wal"), SW_E_CONFLICT);
    reach(&f->source, STEP(NONE));
    reach(&f->target, STEP(NONE));
    assert_int_equal(local_volumes_count(f->source.volumes), 0);
    assert_has(&f->target, 'b');
    assert_no_state(&f->source);
    assert_no_state(&f->target);
    assert_int_equal(local_volume_remove(f->target.volumes, "data", false, &f->err), 0);
}

static void volumes_arrive_with_their_last_changes_and_labels(void **state)
{
    move_all_the_way(*state, false);
}

static void restart_after_each_step_keeps_the_names_reserved(void **state)
{
    move_all_the_way(*state, true);
}

static void source_remembers_the_move_until_it_has_the_volume_again(void **state)
{
    struct fixture *f = *state;
    struct node *n = &f->source;

    reach(n, STEP(FREEZE));
    reach(n, STEP(REMOVE));
    reach(n, STEP(NONE));
    restart(n);
    assert_int_equal(local_volumes_count(n->volumes), 0);
    assert_int_equal(volume_check_not_moved_away(n->volumes, "data", &f->err), SW_E_PRECONDITION);
    assert_non_null(strstr(f->err.msg, "volume data was moved to peer, "));
    assert_int_equal(volume_check_not_moved_away(n->volumes, "other", &f->err), 0);
    assert_int_equal(use(n), 0);
    assert_int_equal(local_volume_remove(n->volumes, "data", false, &f->err), 0);
    assert_int_equal(volume_check_not_moved_away(n->volumes, "data", &f->err), 0);
    assert_int_equal(volume_check_not_moved_away(n->volumes, "wal", &f->err), SW_E_PRECONDITION);
}

static void identity_arrives_with_a_token_that_was_stored_during_the_copy(void **state)
{
    struct fixture *f = *state;
    SW_CLEANUP(sw_free_ptr) char *record = sw_asprintf("%s/wal/volume.pb", f->source.dir);
    Swarm__V1__VolumeClaim claim = SWARM__V1__VOLUME_CLAIM__INIT;

    assert_int_equal(unlink(record), 0);
    restart(&f->source);
    reach(&f->source, STEP(SERVE));
    reach(&f->target, STEP(COPY));
    claim.name = TEXT("data");
    claim.token = 9;
    volume_store_claim(f->source.volumes, &claim);
    RUN_UNTIL(f, volume_await_token(f->source.volumes, "data", &f->err) == 0);
    reach(&f->source, STEP(FREEZE));
    reach(&f->target, STEP(INSTALL));
    for (size_t i = 0; i < 2; i++) {
        const struct local_volume *from = local_volumes_at(f->source.volumes, i);
        const struct local_volume *to = local_volumes_at(f->target.volumes, i);

        assert_int_equal(to->durable->id, from->identity->id);
        assert_int_equal(to->durable->move, MOVE_ID);
        assert_int_equal(to->recorded, from->recorded);
    }
    assert_int_equal(local_volume_find(f->target.volumes, "data")->durable->token, 9);
}

static void abort_leaves_only_the_source(void **state)
{
    struct fixture *f = *state;

    for (int unlisted = 0; unlisted < 2; unlisted++) {
        reach(&f->source, STEP(FREEZE));
        reach(&f->target, STEP(FINISH));
        restart(&f->source);
        restart(&f->target);
        reach(&f->source, unlisted ? STEP(NONE) : STEP(RELEASE));
        reach(&f->target, unlisted ? STEP(NONE) : STEP(DISCARD));
        assert_has(&f->source, 'a');
        assert_int_equal(local_volumes_count(f->target.volumes), 0);
        assert_no_state(&f->source);
        assert_no_state(&f->target);
    }
}

static void released_volumes_are_kept_if_a_restore_has_lost_the_abort(void **state)
{
    struct node *n = &((struct fixture *)*state)->source;

    reach(n, STEP(FREEZE));
    n->was_frozen = true;
    restart(n);
    reach(n, STEP(FREEZE));
    reach(n, STEP(RELEASE));
    put(n, 'b');
    restart(n);
    order(n, STEP(FREEZE));
    RUN_UNTIL(n->f, n->error[0] != '\0');
    assert_string_equal(n->error,
                        "this move has already ended, and the volumes may have changed since");
    assert_int_equal(n->reached, STEP(RELEASE));
    reach(n, STEP(REMOVE));
    assert_has(n, 'b');
}

static void target_refuses_to_install_after_it_has_forgotten_the_move(void **state)
{
    struct node *n = &((struct fixture *)*state)->target;

    order(n, STEP(INSTALL));
    RUN_UNTIL(n->f, n->error[0] != '\0');
    assert_string_equal(n->error, "this move has already ended");
    assert_int_equal(n->reached, STEP(DISCARD));
    assert_no_state(n);
}

static void passes_continue_while_the_leader_waits(void **state)
{
    struct fixture *f = *state;
    SW_CLEANUP(sw_free_ptr) char *from = sw_asprintf("%s/wal/_data/new", f->source.dir);
    SW_CLEANUP(sw_free_ptr)
    char *to = sw_asprintf("%s/.move-7/volumes/wal/_data/new", f->target.dir);

    reach(&f->source, STEP(SERVE));
    reach(&f->target, STEP(COPY));
    assert_int_equal(sw_dir_make(from, 0755, &f->err), 0);
    move_find(f->target.moves, MOVE_ID)->retry_at_ns = 0; /* instead of waiting for a minute */
    move_wake(move_find(f->target.moves, MOVE_ID));
    RUN_UNTIL(f, access(to, F_OK) == 0);
    reach(&f->target, STEP(DISCARD));
}

static void abort_interrupts_a_running_copy(void **state)
{
    struct fixture *f = *state;

    reach(&f->source, STEP(SERVE));
    order(&f->target, STEP(COPY));
    RUN_UNTIL(f, move_find(f->source.moves, MOVE_ID)->transfer != NULL);
    reach(&f->target, STEP(DISCARD));
    assert_no_state(&f->target);
}

static void install_is_completed_after_a_crash_between_two_renames(void **state)
{
    struct fixture *f = *state;
    SW_CLEANUP(sw_free_ptr) char *from = sw_asprintf("%s/.move-7/volumes/data", f->target.dir);
    SW_CLEANUP(sw_free_ptr) char *to = sw_asprintf("%s/data", f->target.dir);

    reach(&f->source, STEP(FREEZE));
    reach(&f->target, STEP(FINISH));
    assert_int_equal(rename(from, to), 0);
    restart(&f->target);
    assert_int_equal(use(&f->target), SW_E_CONFLICT);
    reach(&f->target, STEP(INSTALL));
    reach(&f->target, STEP(DISCARD));
    assert_has(&f->target, 'a');
}

static void freeze_and_final_pass_wait_for_running_containers(void **state)
{
    struct fixture *f = *state;

    reach(&f->source, STEP(SERVE));
    f->source.users.active = "0123456789abcdef";
    order(&f->source, STEP(FREEZE));
    RUN_UNTIL(f, f->source.waiting[0] != '\0');
    assert_string_equal(f->source.waiting, "waiting for container 0123456789ab to stop");
    assert_int_equal(use(&f->source), SW_E_CONFLICT);
    order(&f->target, STEP(FINISH));
    RUN_UNTIL(f, f->target.waiting[0] != '\0');
    assert_int_equal(volume_move_stage(f->target.volumes, MOVE_ID), VOLUME_MOVE_RECEIVING);
    put(&f->source, 'c');
    f->source.users.active = NULL;
    RUN_UNTIL(f, f->target.reached == STEP(FINISH));
    reach(&f->target, STEP(INSTALL));
    assert_has(&f->target, 'c');
}

static void only_the_named_target_is_served(void **state)
{
    struct fixture *f = *state;

    sw_id_random(&f->dialer);
    reach(&f->source, STEP(SERVE));
    order(&f->target, STEP(COPY));
    RUN_UNTIL(f, strstr(f->target.waiting, "not ready") != NULL);
    assert_null(move_find(f->source.moves, MOVE_ID)->transfer);
    reach(&f->target, STEP(NONE));
}

static void remove_deletes_nothing_that_is_not_frozen(void **state)
{
    struct fixture *f = *state;

    reach(&f->source, STEP(SERVE));
    reach(&f->source, STEP(REMOVE));
    assert_has(&f->source, 'a');
}

static void assert_target_keeps(struct fixture *f, const char *entry)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", f->target.dir, entry);

    assert_int_equal(sw_file_write(path, "", 0, 0600, &f->err), 0);
    fails(&f->target, STEP(COPY), NAME_TAKEN);
    assert_int_equal(unlink(path), 0);
}

static void target_replaces_only_a_volume_that_is_empty_and_unused(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(use(&f->target), 0);
    assert_target_keeps(f, "data/_data/.hidden");
    assert_target_keeps(f, "data/notes");
    f->target.users.standalone = "0123456789abcdef";
    fails(&f->target, STEP(COPY), NAME_TAKEN);
    f->target.users.standalone = NULL;
    reach(&f->source, STEP(FREEZE));
    reach(&f->target, STEP(FINISH));
    reach(&f->target, STEP(INSTALL));
    assert_has(&f->target, 'a');
}

static void target_keeps_a_volume_with_driver_options(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Label type = SWARM__V1__LABEL__INIT, device = SWARM__V1__LABEL__INIT;
    Swarm__V1__Label *options[] = { &type, &device };
    const struct volume_wish wish = { .name = "data", .options = options, .n_options = 2 };
    const struct local_volume *v;

    type.key = TEXT("type");
    device.key = TEXT("device");
    type.value = device.value = TEXT("tmpfs");
    assert_int_equal(local_volume_create(f->target.volumes, &wish, &v, &f->err), 0);
    fails(&f->target, STEP(COPY), NAME_TAKEN);
    assert_non_null(local_volume_find(f->target.volumes, "data"));
}

static void impossible_moves_are_reported(void **state)
{
    struct fixture *f = *state;

    f->source.users.standalone = "0123456789abcdef";
    fails(&f->source, STEP(FREEZE),
          "volume data is in use by the standalone container 0123456789ab");
    f->source.users.standalone = NULL;
    assert_int_equal(local_volume_remove(f->source.volumes, "wal", false, &f->err), 0);
    fails(&f->source, STEP(SERVE), "the source node has no volume named wal");
    f->source.forbidden = f->target.forbidden = true;
    fails(&f->source, STEP(SERVE), "forbidden");
    fails(&f->target, STEP(COPY), "forbidden");
}

/* The move was aborted while the target was cut off, and the managers are restored to its first stage. */
static void final_pass_is_repeated_after_the_leader_has_gone_back_to_copying(void **state)
{
    struct fixture *f = *state;

    reach(&f->source, STEP(FREEZE));
    reach(&f->target, STEP(FINISH));
    reach(&f->source, STEP(RELEASE));
    reach(&f->source, STEP(SERVE));
    reach(&f->target, STEP(COPY));
    put(&f->source, 'b');
    reach(&f->source, STEP(FREEZE));
    reach(&f->target, STEP(FINISH));
    reach(&f->target, STEP(INSTALL));
    assert_has(&f->target, 'b');
}

static unsigned n_reached;

static void give_any_orders(uint64_t seed)
{
    static const Swarm__V1__VolumeMoveOrder__Step usual[] = { STEP(SERVE),   STEP(COPY),
                                                              STEP(FREEZE),  STEP(FINISH),
                                                              STEP(INSTALL), STEP(REMOVE) };
    struct arbitrary a = { .state = seed };
    struct fixture *f;

    (void)setup((void **)&f);
    for (size_t i = 0, next = 0; i < 16; i++) {
        const bool is_usual = next < SW_ARRAY_LEN(usual) && arbitrary_one_in(&a, 2);
        const Swarm__V1__VolumeMoveOrder__Step step =
            is_usual ? usual[next++] : arbitrary_below(&a, STEP(DISCARD) + 2);
        const bool is_source = step == STEP(NONE) ? arbitrary_one_in(&a, 2) : step < STEP(COPY);
        struct node *n = is_source ? &f->source : &f->target;

        order(n, step);
        for (uint64_t k = arbitrary_below(&a, 12); k > 0; k--)
            (void)uv_run(&f->loop, n->reached == step || k > 2 ? UV_RUN_NOWAIT : UV_RUN_ONCE);
        /* on_served_down() is not called for a connection that the next order ends before it is up. */
        RUN_UNTIL(f, f->served == NULL || sw_rpc_conn_is_up(f->served));
        n_reached += step != STEP(NONE) && n->reached == step;
    }
    (void)teardown((void **)&f);
}

static void no_sequence_of_orders_makes_an_assertion_fail(void **state)
{
    (void)state;
    arbitrary_seeds(10, give_any_orders);
    assert_true(n_reached > 0);
}

#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(volumes_arrive_with_their_last_changes_and_labels),
        T(restart_after_each_step_keeps_the_names_reserved),
        T(source_remembers_the_move_until_it_has_the_volume_again),
        T(abort_leaves_only_the_source),
        T(released_volumes_are_kept_if_a_restore_has_lost_the_abort),
        T(target_refuses_to_install_after_it_has_forgotten_the_move),
        T(passes_continue_while_the_leader_waits),
        T(abort_interrupts_a_running_copy),
        T(install_is_completed_after_a_crash_between_two_renames),
        T(freeze_and_final_pass_wait_for_running_containers),
        T(only_the_named_target_is_served),
        T(remove_deletes_nothing_that_is_not_frozen),
        T(target_replaces_only_a_volume_that_is_empty_and_unused),
        T(target_keeps_a_volume_with_driver_options),
        T(impossible_moves_are_reported),
        T(identity_arrives_with_a_token_that_was_stored_during_the_copy),
        T(final_pass_is_repeated_after_the_leader_has_gone_back_to_copying),
        cmocka_unit_test(no_sequence_of_orders_makes_an_assertion_fail),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
