/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/storage/replication/request.h"

#include <assert.h>
#include <string.h>

#include "manager/service/scheduler/inspect.h"
#include "manager/storage/replication/loop.h"
#include "manager/view/predicates.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/replicated/conversion.h"
#include "manager/volume/replicated/mount.h"
#include "manager/volume/replicated/tasks.h"
#include "proto/pb.h"
#include "proto/replica_size.h"

struct operation {
    struct review w; /* its record is NULL if there is none, and is stored otherwise */
    const struct replicator_request *q;
    const struct view *view;
    const char *name;
    struct txn *x;
};

static unsigned long long mib(uint64_t bytes)
{
    return bytes >> 20;
}

static int check_unique(const struct operation *op, uint64_t except, struct sw_err *err)
{
    const struct view_node *n = replicated_volume_namesake(op->view, op->name, except);

    if (n == NULL)
        return 0;
    return sw_err_set(err, SW_E_CONFLICT,
                      "%s has another volume named %s, which is not replicated: remove %s/%s first",
                      view_node_name(n), op->name, view_node_name(n), op->name);
}

static int check_space(const struct operation *op, uint64_t node, uint64_t bytes,
                       struct sw_err *err)
{
    const Swarm__V1__ReplicaReports *reports = replicator_reports(op->w.r, node);

    if (reports == NULL || reports->free_bytes >= bytes)
        return 0;
    return sw_err_set(
        err, SW_E_PRECONDITION, "%s has %llu MiB of free disk space, and needs %llu MiB",
        view_node_name(view_node(op->view, node)), mib(reports->free_bytes), mib(bytes));
}

static int check_available(const struct operation *op, struct sw_err *err)
{
    if (op->w.record->unavailable[0] == '\0' &&
        replicated_volume_is_confirmed(op->view, op->w.record))
        return 0;
    return sw_err_set(err, SW_E_PRECONDITION, "volume %s is not available: %s", op->name,
                      op->w.record->unavailable);
}

static int add_record(struct operation *op, uint64_t size_bytes, struct sw_err *err)
{
    if (replicated_volumes_count(op->view) >= REPLICATED_VOLUMES_MAX)
        return sw_err_set(err, SW_E_PRECONDITION, "a swarm can have at most %d replicated volumes",
                          REPLICATED_VOLUMES_MAX);
    if (replicated_volume_check_network(op->view, err) < 0)
        return err->code;
    op->w.record =
        review_new_record(op->view, size_bytes, op->q->volume->labels, op->q->volume->n_labels);
    return 0;
}

static void delete_record(struct operation *op)
{
    resource_delete(op->x, resource_find(op->view, RESOURCE_REPLICATED_VOLUME, op->name));
    review_retire(op->w.r, op->w.record, op->x);
    pb_free(sw_steal(op->w.record));
}

static int create(struct operation *op, struct sw_err *err)
{
    if (op->w.record != NULL)
        return 0;
    return check_unique(op, 0, err) < 0 ? err->code : add_record(op, op->q->size_bytes, err);
}

/* The next volume of this name must start empty. A cluster that was rebuilt on the same machines has
 * orphans without a marker. */
static void mark_orphans_replaced(const struct operation *op)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs ids = { 0 };
    const Swarm__V1__ReplicaReports *reports;
    uint64_t node;

    for (size_t it = 0; (reports = sw_map_next_key(&op->w.r->reports, &it, &node)) != NULL;) {
        for (size_t i = 0; i < reports->n_copies; i++) {
            const Swarm__V1__ReplicaReport *copy = reports->copies[i];

            if (strcmp(copy->name, op->name) != 0 || !replicator_is_orphan(op->w.r, copy) ||
                sw_strs_has(&ids, copy->id))
                continue;
            sw_strs_add(&ids, copy->id);
            replicated_volume_mark_replaced(op->view, copy->id, &node, 1, op->x);
        }
    }
}

static int remove_volume(struct operation *op, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs services = { 0 };
    const Swarm__V1__ReplicatedVolume *record = op->w.record;
    const Swarm__V1__ReplicaReport *copy =
        replicator_copy(op->w.r, record->config->primary, record->id);

    /* Its services already mount it as a local volume, so they are not found below. A restored record
     * can be removed, because its conversion may have ended and deleted the copies. */
    if (record->to_local != 0 && replicated_volume_is_confirmed(op->view, record))
        return sw_err_set(err, SW_E_CONFLICT,
                          "remove %s: volume is being converted; \"swarm volume convert %s "
                          "replicated\" cancels that",
                          op->name, op->name);
    replicator_services(op->w.r, op->name, &services);
    if (services.n > 0)
        return sw_err_set(err, SW_E_CONFLICT, "remove %s: volume is in use by service %s", op->name,
                          services.v[0]);
    if (copy != NULL && copy->in_use && choose_is_ready(op->view, record->config->primary))
        return sw_err_set(err, SW_E_CONFLICT, "remove %s: volume is in use by a container on %s",
                          op->name, record->primary_hostname);
    mark_orphans_replaced(op);
    delete_record(op);
    return 0;
}

/* A lost standby does not delay a resize. Its image grows when it returns, or it is replaced. */
static bool standby_is_lost(const struct operation *op)
{
    const Swarm__V1__ReplicaConfig *c = op->w.record->config;
    const Swarm__V1__ReplicaReport *copy = replicator_copy(op->w.r, c->standby, op->w.record->id);

    return !choose_is_ready(op->view, c->standby) ||
           (c->state == REPLICA_STATE(SINGLE) && replica_status(c, copy) != REPLICA_STATUS(READY));
}

static int resize(struct operation *op, struct sw_err *err)
{
    Swarm__V1__ReplicatedVolume *record = op->w.record;
    const Swarm__V1__ReplicaConfig *c = record->config;
    uint64_t size = op->q->size_bytes;

    if (c->state != REPLICA_STATE(PENDING)) {
        if (size < record->size_bytes)
            return sw_err_set(err, SW_E_INVALID, "volume %s has %llu MiB, and can't shrink",
                              op->name, mib(record->size_bytes));
        if (check_available(op, err) < 0)
            return err->code;
        if (check_space(op, c->primary, size - record->size_bytes, err) < 0 ||
            (!standby_is_lost(op) &&
             check_space(op, c->standby, size - record->size_bytes, err) < 0))
            return err->code;
    }
    record->size_bytes = size;
    record->grows &= c->state != REPLICA_STATE(PENDING); /* then this is its stated size */
    return 0;
}

/* The whole group gets the request, because each volume follows the moves of the others. */
static int move(struct operation *op, struct sw_err *err)
{
    uint64_t target = op->q->node;

    if (target == 0 && op->w.record->move_to == 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "no move of %s is in progress", op->name);
    if (target != 0 && target == op->w.record->config->primary)
        return sw_err_set(err, SW_E_CONFLICT, "volume %s is already on %s", op->name,
                          op->w.record->primary_hostname);
    if (target != 0 && (check_available(op, err) < 0 || choose_check(&op->w, target, err) < 0 ||
                        choose_check_room(&op->w, target, err) < 0))
        return err->code;
    for (size_t i = 0; i < op->w.group.names.n; i++) {
        const char *name = op->w.group.names.v[i];
        const Swarm__V1__ReplicatedVolume *stored = replicated_volume_find(op->view, name);
        SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *record = NULL;

        if (stored == NULL)
            continue;
        record = pb_clone(stored);
        record->move_to = target;
        pb_set_string(&record->move_error, target == 0 ? "a user canceled the move" : "");
        replicator_track(op->w.r, name)->move_after_ns = 0;
        resource_put(op->x, op->view, RESOURCE_REPLICATED_VOLUME, name, record);
    }
    pb_free(sw_steal(op->w.record));
    return 0;
}

static bool primary_works(const struct operation *op)
{
    const Swarm__V1__ReplicatedVolume *record = op->w.record;

    return replicated_volume_is_confirmed(op->view, record) &&
           (record->unavailable[0] == '\0' ||
            ((record->config->state == REPLICA_STATE(SWITCHING) || record->to_local != 0) &&
             choose_is_ready(op->view, record->config->primary)));
}

/* Return: true if the promotion of @copy chooses between the primary's copy and a diverged one. */
static bool resolves_divergence(const struct operation *op, const Swarm__V1__ReplicaReport *copy)
{
    const Swarm__V1__ReplicatedVolume *record = op->w.record;

    return replica_is_diverged(record->config, copy) ||
           divergence_is_original(&op->w, op->q->node) ||
           (record->diverged_node != 0 && op->q->node == record->config->primary);
}

/* Every copy that is reported must accept the promotion, even if a former leader's clock was ahead. */
static void supersede_copies(const struct replicator *r, Swarm__V1__ReplicatedVolume *record)
{
    Swarm__V1__ReplicaConfig *c = record->config;
    uint64_t node;

    for (size_t it = 0; sw_map_next_key(&r->reports, &it, &node) != NULL;) {
        const Swarm__V1__ReplicaReport *copy = replicator_copy(r, node, record->id);

        if (copy != NULL) {
            c->epoch = SW_MAX(c->epoch, copy->accepted->epoch);
            c->confirmed_ns = SW_MAX(c->confirmed_ns, copy->accepted->confirmed_ns);
        }
    }
    c->confirmed_ns = SW_MAX(c->confirmed_ns + 1, (uint64_t)r->now_ns);
    c->promoted_ns = c->confirmed_ns;
    record->diverged_node = record->diverged_ns = 0;
}

static int promote(struct operation *op, struct sw_err *err)
{
    Swarm__V1__ReplicatedVolume *record = op->w.record;
    const Swarm__V1__ReplicaReport *copy = replicator_copy(op->w.r, op->q->node, record->id);
    const char *hostname;

    if (!choose_is_ready(op->view, op->q->node))
        return sw_err_set(err, SW_E_PRECONDITION, "the node of the copy to promote is down");
    hostname = view_node_name(view_node(op->view, op->q->node));
    if (primary_works(op) && !resolves_divergence(op, copy))
        return sw_err_set(err, SW_E_CONFLICT,
                          "the current copy of volume %s is available on %s: use \"volume move\"",
                          op->name, record->primary_hostname);
    if (copy == NULL || copy->image_bytes == 0 || record->config->state <= REPLICA_STATE(CREATING))
        return sw_err_set(err, SW_E_NOT_FOUND, "%s has no copy of volume %s", hostname, op->name);
    if (primary_works(op) && divergence_check_current(&op->w, op->q->node, err) < 0)
        return err->code;
    if (copy->inconsistent)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "the copy on %s is only partly synchronized, and has no usable file "
                          "system: restore a backup instead",
                          hostname);
    supersede_copies(op->w.r, record);
    if (op->q->node != record->config->primary)
        replicated_volume_note_failover(record, record->config->primary);
    replica_force(record->config, op->q->node);
    /* A diverged copy may have been resized without this record, and its standby needs that size. */
    record->size_bytes = SW_MAX(record->size_bytes, copy->image_bytes);
    record->restored_ns = view_cluster(op->view)->restored_ns;
    record->move_to = 0;
    describe_hostnames(op->view, record, replicated_volume_find(op->view, op->name));
    return 0;
}

/* The request's size, or that in the mount of a waiting task, or 0. */
static uint64_t stated_size(const struct operation *op)
{
    uint64_t size = op->q->size_bytes;
    struct sw_err ignored;

    for (size_t i = 0; size == 0 && i < op->w.volume->tasks.n; i++) {
        const Swarm__V1__Mount *m =
            replicated_task_mount(view_task(op->view, op->w.volume->tasks.v[i]), op->name);

        if (m != NULL)
            (void)replicated_volume_parse_options(m->volume_driver_opts, m->n_volume_driver_opts,
                                                  &size, &ignored);
    }
    return size;
}

static uint64_t size_for_files(const struct operation *op)
{
    return SW_MIN(replica_size_for(op->q->data_bytes, 0), REPLICATED_MAX_BYTES);
}

/* The node of a volume that grows measures the files, so the size in the request only saves an attempt. */
static void begin_conversion(struct operation *op, bool has_size)
{
    Swarm__V1__ReplicatedVolume *record = op->w.record;

    record->from_local = record->conversion_requested = true;
    if (record->grows)
        record->size_bytes = size_for_files(op);
    else if (!has_size)
        record->size_bytes = SW_MAX(record->size_bytes, size_for_files(op));
}

static int from_local(struct operation *op, struct sw_err *err)
{
    const struct view_node *holder = replicated_volume_namesake(op->view, op->name, 0);
    const Swarm__V1__NodeVolume *local = local_volume_on(holder, op->name);
    const uint64_t size = stated_size(op);

    if (op->w.record != NULL) {
        op->w.record->to_local = 0;
        if (!op->w.record->from_local && local != NULL &&
            op->w.record->config->state == REPLICA_STATE(PENDING))
            begin_conversion(op, true);
        return 0;
    }
    if (local == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "no node has a volume named %s", op->name);
    if (local->mounted || local->driver[0] != '\0')
        return sw_err_set(
            err, SW_E_INVALID,
            "volume %s has driver options or belongs to a plugin, and can't be converted",
            op->name);
    if (moving_volume_find(op->view, op->name, 0) != NULL)
        return sw_err_set(err, SW_E_CONFLICT, "volume %s is being moved", op->name);
    if (size != 0 && op->q->data_bytes > size - size / 10)
        return sw_err_set(err, SW_E_INVALID, "the %llu MiB of volume %s do not fit into %llu MiB",
                          mib(op->q->data_bytes), op->name, mib(size));
    if (check_unique(op, holder->o->key, err) < 0 ||
        replicated_source_check_copy(op->view, op->name, holder, err) < 0 ||
        add_record(op, size, err) < 0)
        return err->code;
    assert(op->w.record != NULL);
    begin_conversion(op, size != 0);
    /* Nodes report only once there is a volume. The tasks are not stopped before this one has. */
    if (replicator_reports(op->w.r, holder->o->key) == NULL && node_is_ready(holder->n))
        return 0;
    return choose_check(&op->w, holder->o->key, err);
}

/* Only a replicated volume keeps tasks on a node that is drained or that their constraints exclude. */
static int check_tasks_stay(const struct operation *op, struct sw_err *err)
{
    const Swarm__V1__ReplicatedVolume *record = op->w.record;
    bool is_drained = node_is_drained(view_node_msg(view_node(op->view, record->config->primary)));

    if (!is_drained && choose_allows(&op->w, record->config->primary))
        return 0;
    return sw_err_set(err, SW_E_PRECONDITION,
                      "volume %s is on %s, which %s, so tasks would start elsewhere without the "
                      "data: move the volume or %s first",
                      op->name, record->primary_hostname,
                      is_drained ? "is drained" : "the constraints exclude",
                      is_drained ? "activate the node" : "change the constraints");
}

static int to_local(struct operation *op, struct sw_err *err)
{
    Swarm__V1__ReplicatedVolume *record = op->w.record;
    const Swarm__V1__ReplicaReport *copy =
        replicator_copy(op->w.r, record->config->primary, record->id);

    if (record->from_local && replicated_volume_is_confirmed(op->view, record) &&
        replicated_volume_namesake(op->view, op->name, 0) != NULL) {
        delete_record(op);
        return 0;
    }
    if (record->to_local != 0)
        return 0;
    if (check_available(op, err) < 0 || check_unique(op, 0, err) < 0 ||
        check_tasks_stay(op, err) < 0 ||
        check_space(op, record->config->primary, copy != NULL ? copy->used_bytes : 0, err) < 0)
        return err->code;
    op->w.r->random->fill(op->w.r->random->arg, &record->to_local, sizeof(record->to_local));
    record->to_local |= 1;
    record->move_to = 0;
    return 0;
}

/* Return: true if there is such a volume without a record. */
static bool remove_orphan(const struct operation *op)
{
    const Swarm__V1__ReplicaReport *orphan = review_find_orphan(op->w.r, op->name, true);
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ReplicatedVolume *record = review_new_record(op->view, 0, NULL, 0);
    const Swarm__V1__ReplicatedVolume *removed;

    if (orphan == NULL)
        return false;
    pb_set_string(&record->id, orphan->id);
    record->config->promoted_ns = INT64_MAX; /* diverged copies are deleted too */
    /* An earlier removal may still wait for nodes that are down. */
    removed = replicated_volume_find_removed(op->view, orphan->id);
    for (size_t i = 0; removed != NULL && i < removed->n_former; i++)
        key_set_add(&record->former, &record->n_former, removed->former[i]);
    review_retire(op->w.r, record, op->x);
    return true;
}

static int upkeep(struct operation *op, struct sw_err *err)
{
    if (op->q->action == REPLICATOR_VERIFY)
        return upkeep_verify(&op->w, err);
    return op->q->action == REPLICATOR_DISCARD ? upkeep_discard(&op->w, err)
                                               : upkeep_repair(&op->w, err);
}

int replicator_request(struct replicator *r, const struct replicator_request *q, struct txn *x,
                       struct sw_err *err)
{
    static int (*const actions[])(struct operation *, struct sw_err *) = {
        [REPLICATOR_CREATE] = create,     [REPLICATOR_REMOVE] = remove_volume,
        [REPLICATOR_RESIZE] = resize,     [REPLICATOR_MOVE] = move,
        [REPLICATOR_PROMOTE] = promote,   [REPLICATOR_FROM_LOCAL] = from_local,
        [REPLICATOR_TO_LOCAL] = to_local, [REPLICATOR_VERIFY] = upkeep,
        [REPLICATOR_DISCARD] = upkeep,    [REPLICATOR_REPAIR] = upkeep,
    };
    struct operation op = { .w.r = r, .q = q, .view = r->view, .name = q->volume->name, .x = x };
    const Swarm__V1__ReplicatedVolume *stored = replicated_volume_find(r->view, op.name);
    int rc;

    if (r->scheduler == NULL || !inspect_load(r->scheduler, r->view))
        return sw_err_set(err, SW_E_UNAVAILABLE, "the leader is not ready yet: try again");
    if (stored == NULL && q->action == REPLICATOR_REMOVE)
        return remove_orphan(&op)
                   ? 0
                   : sw_err_set(err, SW_E_NOT_FOUND, "get %.200s: no such volume", op.name);
    if (stored == NULL && q->action != REPLICATOR_CREATE && q->action != REPLICATOR_FROM_LOCAL)
        return sw_err_set(err, SW_E_NOT_FOUND, "no replicated volume is named %.200s", op.name);
    if (replicated_volume_check_name(op.name, err) < 0)
        return err->code;
    op.w.volume = replicator_track(r, op.name);
    op.w.record = stored != NULL ? pb_clone(stored) : NULL;
    users_group(r, op.name, &op.w.group);
    rc = actions[q->action](&op, err);
    if (rc == 0 && op.w.record != NULL)
        resource_put(x, r->view, RESOURCE_REPLICATED_VOLUME, op.name, op.w.record);
    if (rc == 0 && (q->action == REPLICATOR_FROM_LOCAL || q->action == REPLICATOR_TO_LOCAL ||
                    q->action == REPLICATOR_REMOVE))
        replicated_conversion_clear_failure(r->view, op.name, x);
    review_fini(&op.w);
    return rc;
}

void replicator_request_warn(struct replicator *r, const struct replicator_request *q,
                             struct sw_strs *out)
{
    struct operation op = { .q = q, .view = r->view, .name = q->volume->name };
    const bool exists = replicated_volume_find(r->view, op.name) != NULL;
    struct sw_err ignored;

    if (r->scheduler == NULL || replicated_volume_check_name(op.name, &ignored) < 0)
        return;
    if (q->action == REPLICATOR_FROM_LOCAL && !exists) {
        op.w.volume = replicator_track(r, op.name);
        users_refresh(r, op.w.volume);
        replicator_warn_of_reserve(
            r, op.name, stated_size(&op) != 0 ? stated_size(&op) : size_for_files(&op), NULL, out);
    } else if (q->action == (exists ? REPLICATOR_RESIZE : REPLICATOR_CREATE)) {
        replicator_warn_of_reserve(r, op.name, q->size_bytes, NULL, out);
    }
}
