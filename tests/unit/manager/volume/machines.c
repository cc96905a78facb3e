/* SPDX-License-Identifier: Apache-2.0
 * machines.c - see machines.h. */
#include "tests/unit/manager/volume/machines.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/rules/service/volume_name.h"
#include "manager/storage/use/use.h"
#include "manager/trust/machine/machine.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/restored.h"
#include "manager/volume/unknown_image.h"

#define IMAGE_WITH_VOLUME "redis:7"
#define NAME_BYTES        sizeof(machines[0].disk[0].name)

struct machine machines[3];
static const char *const hostnames[] = { "n0", "n1", "n2" };
static struct {
    enum view_kind kind;
    void *msg;
} saved[64];
static size_t n_saved;

/* ---- a disk ---- */

struct disk_volume *on_disk(int machine, const char *name)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(machines[0].disk); i++) {
        if (strcmp(machines[machine].disk[i].name, name) == 0)
            return &machines[machine].disk[i];
    }
    return NULL;
}

static struct disk_volume *open_volume(int machine, const char *name, uint64_t id)
{
    struct disk_volume *v = on_disk(machine, name);

    if (v != NULL)
        return v;
    v = on_disk(machine, "");
    assert(v != NULL);
    snprintf(v->name, sizeof(v->name), "%s", name);
    if (name[0] != '/')
        v->identity = pb_clone(IDENTITY(.id = id != 0 ? id : model_random(&m)));
    return v;
}

static void erase(struct disk_volume *v)
{
    pb_free(v->identity);
    *v = (struct disk_volume){ 0 };
}

static bool has_text(int machine, const char *name)
{
    return on_disk(machine, name) != NULL && on_disk(machine, name)->text[0] != '\0';
}

/* ---- a node ---- */

struct task_mount {
    char name[NAME_BYTES];
    const char *target;
    enum kind kind;
};

/* True if @t gets a slot volume at /data only because its machine has one. */
static bool keeps_volume(const struct view_task *t)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs kept = { 0 };
    SW_CLEANUP(sw_free_ptr)
    char *name = sw_slot_volume_name(view_task_service(t)->name, "/data", t->t->slot);

    local_volume_kept_paths(m.view, view_task_service(t), &kept);
    for (int k = 0; k < 3 && sw_strs_has(&kept, "/data"); k++) {
        if (n[k] == t->t->node && on_disk(k, name) != NULL)
            return !local_volume_has_mount_at(view_task_spec(t, NULL)->container, "/data");
    }
    return false;
}

/* Return: false if @t has fewer mounts. The VOLUME of its image comes last. */
static bool mount_at(const struct view_task *t, size_t i, struct task_mount *out)
{
    const Swarm__V1__ContainerSpec *c = view_task_spec(t, NULL)->container;
    const Swarm__V1__Mount *mount = i < c->n_mounts ? c->mounts[i] : NULL;
    SW_CLEANUP(sw_free_ptr) char *of_slot = NULL;

    if (i >= c->n_mounts + (strcmp(c->image, IMAGE_WITH_VOLUME) == 0 || keeps_volume(t)))
        return false;
    out->target = mount != NULL ? mount->target : "/data";
    out->kind = mount == NULL                                 ? IMAGE
                : mount->read_only                            ? READ_ONLY
                : mount->type == SWARM__V1__MOUNT__TYPE__BIND ? BIND
                : mount->source[0] == '\0'                    ? SOURCELESS
                : mount->n_volume_labels > 0                  ? PROJECT
                                                              : NAMED;
    if (out->kind == IMAGE || out->kind == SOURCELESS)
        of_slot = sw_slot_volume_name(view_task_service(t)->name, out->target, t->t->slot);
    snprintf(out->name, sizeof(out->name), "%s", of_slot != NULL ? of_slot : mount->source);
    if (strstr(out->name, "{{.Task.Slot}}") != NULL)
        strcpy(strchr(out->name, '{'), (char[]){ (char)('0' + t->t->slot), '\0' });
    for (int k = 0; k < 3 && strcmp(out->name, BOUND) == 0; k++) {
        if (n[k] == t->t->node && machines[k].has_bound)
            *out = (struct task_mount){ FOLDER, out->target, BIND };
    }
    return true;
}

static const Swarm__V1__VolumeClaim *claim_of(const struct view_task *t, const char *name)
{
    static const Swarm__V1__VolumeClaim none = SWARM__V1__VOLUME_CLAIM__INIT;

    for (size_t i = 0; t->t->volume != NULL && i < t->t->volume->n_claims; i++) {
        if (strcmp(t->t->volume->claims[i]->name, name) == 0 && name[0] != '/')
            return t->t->volume->claims[i];
    }
    return &none;
}

static enum sw_task_reason check_claims(int machine, const struct view_task *t)
{
    struct task_mount mount;

    for (size_t i = 0; mount_at(t, i, &mount); i++) {
        const Swarm__V1__VolumeClaim *claim = claim_of(t, mount.name);
        const struct disk_volume *v = on_disk(machine, mount.name);
        const bool is_other = v != NULL && claim->id != 0 && claim->id != v->identity->id;

        if (claim->must_exist && (v == NULL || is_other))
            return REASON(MISSING);
        if (is_other && v->text[0] != '\0' && v->identity->token != 0 &&
            v->identity->token != claim->token)
            return REASON(OCCUPIED);
    }
    return 0;
}

static void store_folder_token(int machine, const struct view_task *t, const char *name)
{
    const Swarm__V1__VolumeClaim *claim = local_volume_claim(t->t, name);
    struct disk_volume *v =
        claim != NULL && claim->token != 0 ? open_volume(machine, name, 0) : NULL;

    if (v == NULL)
        return;
    v->token = claim->token;
    snprintf(v->service, sizeof(v->service), "%s", view_task_service(t)->name);
}

/* An unwritten slot volume is anonymous, so it is not on the disk under its name. */
static void store_claims(int machine, const struct view_task *t)
{
    struct task_mount mount;

    for (size_t i = 0; mount_at(t, i, &mount); i++) {
        const Swarm__V1__VolumeClaim *claim = claim_of(t, mount.name);
        const bool is_new = on_disk(machine, mount.name) == NULL;
        Swarm__V1__VolumeIdentity *identity;

        if (mount.kind == BIND && status_state(t->t) < TASK_STATE(RUNNING))
            store_folder_token(machine, t, mount.name);
        if (mount.kind == BIND || (is_new && (mount.kind == IMAGE || mount.kind == SOURCELESS)))
            continue;
        identity = open_volume(machine, mount.name, claim->id)->identity;
        identity->for_reader = mount.kind == READ_ONLY && (is_new || identity->for_reader);
        if (claim->token != 0) {
            identity->token = claim->token;
            identity->slot = claim->slot;
        }
    }
}

static void send_status(int machine, const struct view_task *t, Swarm__V1__TaskState state,
                        enum sw_task_reason reason)
{
    Swarm__V1__TaskStatus *s = pb_new(&swarm__v1__task_status__descriptor);
    const bool has_run = state == TASK_STATE(RUNNING) || status_state(t->t) == TASK_STATE(RUNNING);
    struct txn *x = model_begin(&m);
    struct task_mount mount;

    s->state = state;
    s->reason = reason;
    s->timestamp_ns = s->applied_ns = (uint64_t)(m.now_ns - m.clock_lead_ns);
    s->running_ns = state == TASK_STATE(RUNNING) ? s->applied_ns : t->t->status->running_ns;
    s->data = pb_new(&swarm__v1__task_data__descriptor);
    for (size_t i = 0; (has_run || state == TASK_STATE(READY)) && mount_at(t, i, &mount); i++) {
        if (mount.kind == IMAGE)
            pb_add(&s->data->n_image_volumes, &s->data->image_volumes, sw_strdup(mount.target));
        if (state > TASK_STATE(RUNNING) && mount.kind != NAMED && mount.kind != READ_ONLY &&
            has_text(machine, mount.name))
            pb_add(&s->data->n_written, &s->data->written, sw_strdup(mount.target));
    }
    if (s->data->n_image_volumes + s->data->n_written == 0)
        pb_free(sw_steal(s->data));
    txn_task_status(x, t->o->key, s);
    model_commit(&m, x);
}

static void follow_assignment(int machine, const struct view_task *t)
{
    const Swarm__V1__TaskState state = status_state(t->t);

    if (t->t->desired >= TASK_STATE(SHUTDOWN)) {
        if (!machines[machine].delays_stops)
            send_status(machine, t, TASK_STATE(SHUTDOWN), 0);
    } else if (state == TASK_STATE(RUNNING)) {
        store_claims(machine, t);
    } else if (machines[machine].delays_starts) {
        return;
    } else if (machines[machine].rejects_tasks || check_claims(machine, t) != 0) {
        send_status(machine, t, TASK_STATE(REJECTED), check_claims(machine, t));
    } else if (t->t->desired == TASK_STATE(READY) || unknown_image_holds(t->t)) {
        if (state != TASK_STATE(READY))
            send_status(machine, t, TASK_STATE(READY), 0);
    } else {
        store_claims(machine, t);
        send_status(machine, t, TASK_STATE(RUNNING), 0);
    }
}

/* Return: the task with @key if it is assigned to the machine and has not ended. */
static const struct view_task *task_on(int machine, uint64_t key)
{
    const struct view_task *t = view_task(m.view, key);

    return t != NULL && t->t->node == n[machine] && status_state(t->t) >= TASK_STATE(ASSIGNED) &&
                   !status_ended(t->t)
               ? t
               : NULL;
}

static void list_folders(int machine, Swarm__V1__NodeDescription *d)
{
    const struct disk_volume *folder = on_disk(machine, FOLDER);
    struct task_mount mount;

    if (d->n_mounts > 0 && d->mounts[0]->former)
        pb_free(d->mounts[--d->n_mounts]);
    for (uint64_t key = 1; key < m.next_key; key++) {
        const struct view_task *t = task_on(machine, key);

        for (size_t i = 0; t != NULL && t->t->status->running_ns != 0 && mount_at(t, i, &mount);
             i++) {
            Swarm__V1__NodeMount *entry = NULL;

            if (mount.kind != BIND)
                continue;
            for (size_t k = 0; k < d->n_mounts; k++) {
                if (strcmp(d->mounts[k]->service, view_task_service(t)->name) == 0)
                    entry = d->mounts[k];
            }
            if (entry == NULL)
                pb_add(&d->n_mounts, &d->mounts,
                       entry = pb_new(&swarm__v1__node_mount__descriptor));
            pb_set_string(&entry->service, view_task_service(t)->name);
            pb_set_string(&entry->target, mount.target);
            pb_set_string(&entry->host_path, mount.name);
        }
    }
    if (d->n_mounts == 0 && has_text(machine, FOLDER) && folder->token != 0) {
        pb_add(&d->n_mounts, &d->mounts, pb_new(&swarm__v1__node_mount__descriptor));
        pb_set_string(&d->mounts[0]->service, folder->service);
        pb_set_string(&d->mounts[0]->target, "/data");
        pb_set_string(&d->mounts[0]->host_path, FOLDER);
        d->mounts[0]->former = d->mounts[0]->ended = true;
    }
    for (size_t i = 0; i < d->n_mounts; i++) {
        d->mounts[i]->content = has_text(machine, d->mounts[i]->host_path) ? MOUNT_CONTENT(HAS_DATA)
                                                                           : MOUNT_CONTENT(EMPTY);
        pb_set_string(&d->mounts[i]->volume, machines[machine].has_bound ? BOUND : "");
        d->mounts[i]->token = folder != NULL ? folder->token : 0;
    }
}

static void describe_disk(int machine, Swarm__V1__NodeDescription *d)
{
    d->machine_id = 1000 + (machines[machine].is_clone ? 0 : machine);
    d->removed_volumes = sw_realloc(d->removed_volumes, sizeof(uint64_t));
    d->removed_volumes[0] = machines[machine].removed_id;
    d->n_removed_volumes = machines[machine].removed_id != 0;
    while (d->n_volumes > 0)
        pb_free(d->volumes[--d->n_volumes]);
    for (size_t i = 0; i < SW_ARRAY_LEN(machines[0].disk); i++) {
        const struct disk_volume *v = &machines[machine].disk[i];
        Swarm__V1__NodeVolume *entry;

        if (v->identity == NULL)
            continue;
        pb_add(&d->n_volumes, &d->volumes, entry = pb_new(&swarm__v1__node_volume__descriptor));
        pb_set_string(&entry->name, v->name);
        entry->identity = pb_clone(v->identity);
        entry->content = v->text[0] != '\0' ? MOUNT_CONTENT(HAS_DATA) : MOUNT_CONTENT(EMPTY);
    }
    if (machines[machine].has_bound) {
        Swarm__V1__NodeVolume *entry = pb_new(&swarm__v1__node_volume__descriptor);

        pb_set_string(&entry->name, BOUND);
        pb_set_string(&entry->folder, FOLDER);
        entry->mounted = true;
        pb_add(&d->n_volumes, &d->volumes, entry);
    }
    list_folders(machine, d);
}

/* As the first message of a session, it also makes the node ready. */
static void send_description(int machine)
{
    struct txn *x = model_begin(&m);
    const struct view_node *stored = view_node(m.view, n[machine]);
    Swarm__V1__Node *node = txn_edit_node(x, stored);

    if (node->status->state != NODE_STATE(READY))
        node->status->since_ns = (uint64_t)m.now_ns;
    node->status->state = NODE_STATE(READY);
    node->status->restored_ns = view_cluster(m.view)->restored_ns;
    describe_disk(machine, node->description);
    if (pb_equal(node, stored->n))
        txn_free(x);
    else
        model_commit(&m, x);
}

/* The leader steps between the statuses of a node and its description, which are separate messages. */
static void run_until_rest(void)
{
    uint64_t index;
    int rounds = 0;

    do {
        assert_true(++rounds < 100);
        index = m.index;
        model_settle(&m);
        for (int i = 0; i < 3; i++) {
            if (machines[i].is_off)
                continue;
            for (uint64_t key = 1; key < m.next_key; key++) {
                if (task_on(i, key) != NULL)
                    follow_assignment(i, task_on(i, key));
            }
            model_settle(&m);
            if (!machines[i].delays_reports)
                send_description(i);
        }
    } while (m.index != index);
}

void elapse(int64_t seconds)
{
    run_until_rest();
    model_advance(&m, MODEL_S(seconds));
    run_until_rest();
}

/* This includes the default restart delay of five seconds. */
static void settle(void)
{
    elapse(6);
}

int machines_setup(void **state)
{
    (void)setup(state);
    m.trace = getenv("TRACE") != NULL;
    run_until_rest();
    return 0;
}

int machines_teardown(void **state)
{
    for (int i = 0; i < 3; i++) {
        for (size_t k = 0; k < SW_ARRAY_LEN(machines[0].disk); k++)
            erase(&machines[i].disk[k]);
        machines[i] = (struct machine){ 0 };
    }
    while (n_saved > 0)
        pb_free(saved[--n_saved].msg);
    return teardown(state);
}

/* ---- services ---- */

Swarm__V1__Service *with(Swarm__V1__Service *s, enum kind kind, const char *name)
{
    Swarm__V1__ContainerSpec *c = s->spec->task->container;
    Swarm__V1__Mount *mount;
    char target[NAME_BYTES];

    if (kind == IMAGE) {
        build_image(s, IMAGE_WITH_VOLUME);
        return s;
    }
    (void)mounting(s, kind == BIND ? FOLDER : kind == SOURCELESS ? "" : name);
    mount = c->mounts[c->n_mounts - 1];
    snprintf(target, sizeof(target), "/%.*s", (int)strcspn(name, "{"), name);
    pb_set_string(&mount->target, target);
    mount->read_only = kind == READ_ONLY;
    if (kind == BIND)
        mount->type = SWARM__V1__MOUNT__TYPE__BIND;
    if (kind == PROJECT) {
        Swarm__V1__Label *label = pb_new(&swarm__v1__label__descriptor);

        pb_set_string(&label->key, "swarm.project.path");
        pb_set_string(&label->value, "./data");
        pb_add(&mount->n_volume_labels, &mount->volume_labels, label);
    }
    return s;
}

Swarm__V1__Service *service(const char *name, uint64_t replicas, enum kind kind)
{
    return with(build_service(name, replicas), kind, "data");
}

Swarm__V1__Service *labeled(Swarm__V1__Service *s, const char *key, const char *value)
{
    build_label(s, key, value);
    return s;
}

Swarm__V1__Service *only_on(Swarm__V1__Service *s, int machine)
{
    char constraint[] = "node.hostname==n0";

    constraint[strlen(constraint) - 1] += machine;
    pb_free(sw_steal(s->spec->task->placement));
    if (machine != NOWHERE)
        build_constraint(s, constraint);
    return s;
}

Swarm__V1__Service *one_per_node(Swarm__V1__Service *s)
{
    build_placement(s)->max_replicas = 1;
    return s;
}

uint64_t deploy(Swarm__V1__Service *s)
{
    const uint64_t key = model_create(&m, VIEW_SERVICE, s);

    settle();
    return key;
}

uint64_t deploy_db(enum kind kind, const char *lost)
{
    const uint64_t db = deploy(labeled(service("db", 1, kind), LOST, lost));

    assert_int_equal(runs_on(db, 1), 0);
    task_writes(db, 1, "rows");
    settle();
    return db;
}

void update(Swarm__V1__Service *edited)
{
    model_update(&m, edited);
    settle();
}

void set_replicas(uint64_t service, uint64_t replicas)
{
    model_scale(&m, service, replicas);
    settle();
}

static int machine_of(uint64_t node)
{
    for (int i = 0; i < 3; i++) {
        if (n[i] == node)
            return i;
    }
    return NOWHERE;
}

void end_task(uint64_t service, uint64_t slot, Swarm__V1__TaskState state)
{
    assert_int_not_equal(runs_on(service, slot), NOWHERE);
    send_status(runs_on(service, slot), view_task(m.view, model_in_slot(&m, service, slot)), state,
                0);
    settle();
}

static struct task_mount data_mount(const struct view_task *t)
{
    struct task_mount mount;
    size_t i = 0;

    do
        assert_true(mount_at(t, i++, &mount));
    while (strcmp(mount.target, "/data") != 0 && strcmp(mount.target, LOGS) != 0);
    return mount;
}

void task_writes(uint64_t service, uint64_t slot, const char *text)
{
    const struct view_task *t = NULL;
    struct task_mount mount;
    struct disk_volume *v;

    for (uint64_t key = 1;
         t == NULL || t->t->service != service || t->t->slot != slot ||
         status_state(t->t) != TASK_STATE(RUNNING) || machines[machine_of(t->t->node)].is_off;
         key++) {
        assert_true(key < m.next_key);
        t = view_task(m.view, key);
    }
    mount = data_mount(t);
    v = open_volume(machine_of(t->t->node), mount.name, claim_of(t, mount.name)->id);
    strncat(v->text, text, sizeof(v->text) - strlen(v->text) - 1);
    if ((mount.kind == IMAGE || mount.kind == SOURCELESS) && v->identity->token == 0) {
        v->identity->token = model_random(&m);
        pb_set_string(&v->identity->service, t->service->o->name);
        pb_set_string(&v->identity->target, mount.target);
        store_claims(machine_of(t->t->node), t);
        if (v->identity->slot == 0)
            v->identity->slot = slot;
    }
}

/* ---- machines ---- */

void create_volume(int machine, const char *name, const char *text)
{
    struct disk_volume *v = open_volume(machine, name, 0);

    snprintf(v->text, sizeof(v->text), "%s", text);
    if (v->identity != NULL)
        v->identity->requested = true;
    if (v->identity != NULL && text[0] != '\0') {
        v->identity->imported_ns = (uint64_t)m.now_ns;
        v->identity->token = model_random(&m);
    }
    settle();
}

void delete_volume(int machine, const char *name, bool by_command)
{
    struct disk_volume *v = on_disk(machine, name);

    assert(v != NULL);
    if (by_command)
        machines[machine].removed_id = v->identity->id;
    erase(v);
    settle();
}

void crowd(int machine)
{
    (void)deploy(only_on(build_service("crowd", 6), machine));
}

void set_availability(int machine, Swarm__V1__NodeAvailability availability)
{
    model_node_availability(&m, n[machine], availability);
    settle();
}

void switch_off(int machine)
{
    machines[machine].is_off = true;
    model_node_state(&m, n[machine], NODE_STATE(DOWN));
    settle();
}

static unsigned observe_nothing(void *, const struct view_node *)
{
    return 0;
}

void join_again(int machine, bool is_copy)
{
    const struct machine_join how = { m.view, m.now_ns, is_copy, observe_nothing, nullptr };
    const uint64_t blank = join(hostnames[machine]);
    Swarm__V1__Node *node = pb_clone(view_node(m.view, blank)->n);
    const uint8_t key[32] = { (uint8_t)(1 + machine) };
    struct sw_err err;
    struct txn *x;

    model_node_remove(&m, blank);
    pb_free(sw_steal(node->meta));
    node->status->state = NODE_STATE(UNKNOWN);
    pb_set_bytes(&node->machine_key, key, sizeof(key));
    x = model_begin(&m);
    if (view_node(m.view, n[machine]) != nullptr)
        txn_edit_node(x, view_node(m.view, n[machine]))->status->reason =
            SWARM__V1__NODE_STATUS__REASON__LEFT;
    model_commit(&m, x);
    n[machine] = blank; /* it has no tasks */
    describe_disk(machine, node->description);
    x = model_begin(&m);
    assert_int_equal(machine_join(&how, node, x, &n[machine], &err), 0);
    model_commit(&m, x);
    machines[machine].is_off = true;
}

void switch_on(int machine)
{
    if (view_node(m.view, n[machine]) == NULL)
        join_again(machine, false);
    machines[machine].is_off = false;
    send_description(machine);
    settle();
}

void remove_node(int machine)
{
    machines[machine].is_off = true;
    model_node_remove(&m, n[machine]);
    settle();
}

/* ---- the cluster ---- */

int use_copy(int machine, const char *name, const char *from, bool empty)
{
    const struct volume_use_request request = {
        .volume = name, .node = n[machine], .from = from, .empty = empty, .now_ns = m.now_ns
    };
    struct txn *x = model_begin(&m);
    struct sw_err err;
    const int r = volume_use(m.view, &request, x, NULL, &err);

    if (r < 0) {
        if (m.trace)
            printf("%s\n", err.msg);
        txn_free(x);
        return r;
    }
    model_commit(&m, x);
    settle();
    return 0;
}

void back_up_state(void)
{
    for (uint64_t key = 1; key < m.next_key; key++) {
        const struct view_object *o = view_object(m.view, key);

        if (o == NULL)
            continue;
        assert(n_saved < SW_ARRAY_LEN(saved));
        saved[n_saved].kind = o->kind;
        saved[n_saved++].msg = pb_clone(o->msg);
    }
}

void restore_state(void)
{
    struct view *former = m.view;
    struct txn *x;

    view_unobserve(&m.observer);
    m.view = view_new();
    for (size_t i = 0; i < n_saved; i++) /* a task has a higher key than its service and its node */
        assert_int_equal(view_load(m.view, saved[i].kind, pb_clone(saved[i].msg)), 0);
    view_observe(m.view, &m.observer);
    model_new_leader(&m);
    view_free(former);
    for (int i = 0; i < 3; i++)
        machines[i].is_off = true;
    x = model_begin(&m);
    edit_cluster(x)->restored_ns = (uint64_t)m.now_ns;
    volume_restored_renew(m.view, m.now_ns, x);
    model_commit(&m, x);
    model_settle(&m);
}

/* ---- questions ---- */

int runs_on(uint64_t service, uint64_t slot)
{
    const Swarm__V1__Task *t = task(service, slot);

    return t != NULL && status_state(t) == TASK_STATE(RUNNING) ? machine_of(t->node) : NOWHERE;
}

const char *task_reads(uint64_t service, uint64_t slot)
{
    const struct task_mount mount = data_mount(view_task(m.view, model_in_slot(&m, service, slot)));
    const struct disk_volume *v = on_disk(runs_on(service, slot), mount.name);

    return v != NULL ? v->text : "";
}

const char *copy_state(int machine, const char *name)
{
    const Swarm__V1__VolumeCopy *copy = volume_copy_on(volume_record(m.view, name), n[machine]);

    return copy != NULL ? volume_copy_state(copy) : "none";
}

bool wait_has(uint64_t service, uint64_t slot, enum sw_task_reason reason, int machine,
              const char *command)
{
    const Swarm__V1__Task *t = task(service, slot);

    assert(t != NULL);
    if (status_state(t) == TASK_STATE(PENDING) && t->status->reason == reason &&
        strstr(t->status->err, hostnames[machine]) != NULL &&
        strstr(t->status->err, command) != NULL)
        return true;
    print_error("the task has the state %d on machine %d, and the reason %u: %s\n", status_state(t),
                machine_of(t->node), t->status->reason, t->status->err);
    return false;
}
