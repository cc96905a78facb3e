/* SPDX-License-Identifier: Apache-2.0
 * unit_project.c - put the files of a Compose project into the volumes of a task.
 *
 * How it works. Each project mount gets an installation, and those of one task run one after the other:
 *
 *   job without the archive --needs it--> fetch each part --> job with the archive --> end
 *              \--------- the volume has this version, or an error ---------------------^
 *
 * Installations of the same version share the archive. One fetches it, and if its task ends, another continues.
 * A task that starts again after a reboot therefore needs no manager. The leader says which mounts decide the files of
 * their volume (Task.decides_files). The others leave it as it is, and a running task installs those that decide again. */
#include <assert.h>
#include <string.h>

#include "agent/cluster/worker/project_job.h"
#include "agent/cluster/worker/translate.h"
#include "agent/cluster/worker/unit.h"
#include "agent/container/layout.h"
#include "common/base/text.h"
#include "common/crypto/anonymous_volume.h"
#include "common/io/work.h"
#include "common/log/log.h"
#include "common/rules/label.h"
#include "common/rules/service/project_labels.h"
#include "common/rules/service/volume.h"
#include "proto/label_list.h"
#include "proto/pb.h"

#define JOB_DEADLINE_S 300
#define PEERS_MAX      8 /* of the same service, and as many of others */
#define PEER_WAIT_MS   20

struct installation {
    struct sw_list link; /* unit.installations; only the first is in progress */
    struct unit *u;
    size_t index;          /* of the mount */
    struct sw_timer timer; /* the start, and then the deadline of @work */
    struct sw_work *work;
    struct project_job *job;         /* belongs to @work */
    struct fetched_archive *archive; /* NULL until it is needed */
    struct contents *part;           /* while this installation fetches it */
    bool has_waited;                 /* for a peer */
    bool is_awaited;                 /* @work writes files that its peers will link to */
};

/* With its templates expanded. */
static const Swarm__V1__Mount *mount_of(const struct unit *u, size_t index)
{
    return unit_info(u).spec->container->mounts[index];
}

/* The list is empty in a task without a named project volume, and in one that 1.9 has stored. */
static bool decides(const Swarm__V1__AssignedTask *t, size_t index)
{
    return index >= t->n_decides_files || t->decides_files[index];
}

static uint64_t version_of(const struct unit *u, size_t index)
{
    const Swarm__V1__ContainerSpec *c = unit_container(u);
    const Swarm__V1__SecretReference *part;
    uint64_t version = 0;

    for (size_t n = 1; (part = sw_project_part(c, c->mounts[index], n)) != NULL; n++) {
        version = sw_hash_u64(version ^ sw_hash_bytes(part->id, strlen(part->id)));
        version = sw_hash_u64(version + (part->revision != NULL ? part->revision->number : 0)) | 1;
    }
    return version;
}

/* ---- peers: the anonymous volumes of the stack's other tasks with the same path -------------- */

/* Return: NULL if it has none, or if its capabilities may let it remount a volume for writing. */
static const char *sharing_stack(const struct unit *u)
{
    const Swarm__V1__ContainerSpec *c = unit_container(u);

    if (c->n_cap_add > 0 || (c->host_options != NULL && c->host_options->privileged))
        return NULL;
    return label_list_get(c->n_labels, c->labels, SW_LABEL_STACK);
}

static bool are_equal(const char *a, const char *b)
{
    return a != NULL && b != NULL && strcmp(a, b) == 0;
}

/* Stacks share no inode, because its locks and its inotify events would be shared too. */
static bool is_peer(const struct installation *in, const struct unit *u, size_t index)
{
    const Swarm__V1__Mount *a = mount_of(in->u, in->index), *b = mount_of(u, index);

    return a->source[0] == '\0' && b->source[0] == '\0' &&
           are_equal(sw_project_mount_path(a), sw_project_mount_path(b)) &&
           are_equal(sharing_stack(in->u), sharing_stack(u));
}

/* Adds the newest of the same service, or those of other services whose tasks have not ended. */
static void add_peers(const struct installation *in, bool of_own_service, struct sw_strs *peers)
{
    const struct sw_list *all = &in->u->w->units;
    const size_t max = peers->n + PEERS_MAX;

    for (const struct sw_list *l = all->prev; l != all && peers->n < max; l = l->prev) {
        const struct unit *u = sw_list_entry(l, struct unit, link);

        if (u->task == NULL || u->ctr == NULL || (!of_own_service && task_is_ending(u->task)) ||
            (task_assigned(u->task)->service == task_assigned(in->u->task)->service) !=
                of_own_service)
            continue;
        for (size_t i = 0; i < unit_info(u).spec->container->n_mounts; i++) {
            SW_CLEANUP(sw_free_ptr) char *bundle = NULL;
            char name[SW_ANONYMOUS_VOLUME_BYTES];

            if ((u == in->u && i == in->index) || !is_peer(in, u, i))
                continue;
            bundle = ctr_bundle(u->ctr);
            sw_anonymous_volume_name(unit_info(u).id, mount_of(u, i)->target, name);
            sw_strs_take(peers, sw_asprintf("%s/volumes/%s/_data", bundle, name));
        }
    }
}

/* Return: NULL if there is none. */
static struct installation *in_progress(const struct sw_list *unit_link)
{
    const struct sw_list *its = &sw_list_entry(unit_link, struct unit, link)->installations;

    return sw_list_empty(its) ? NULL : sw_list_entry(its->next, struct installation, link);
}

/* Tasks that start together would each write a copy. The first one does, and then the others go on at once. */
static bool must_await_peer(const struct installation *in)
{
    sw_list_each(l, &in->u->w->units)
    {
        const struct installation *other = in_progress(l);

        if (other != NULL && other->is_awaited && is_peer(in, other->u, other->index))
            return true;
    }
    return false;
}

/* Return: a reference. */
static struct fetched_archive *archive_for(const struct installation *in)
{
    const uint64_t version = version_of(in->u, in->index);

    sw_list_each(l, &in->u->w->units)
    {
        const struct installation *other = in_progress(l);

        if (other != NULL && other->archive != NULL && other->archive->version == version)
            return fetched_archive_ref(other->archive);
    }
    return fetched_archive_new(version);
}

static bool is_being_fetched(const struct installation *in)
{
    sw_list_each(l, &in->u->w->units)
    {
        const struct installation *other = in_progress(l);

        if (other != NULL && other->archive == in->archive && other->part != NULL)
            return true;
    }
    return false;
}

/* ---- one installation ------------------------------------------------------------------------ */

static void installation_free(struct installation *in)
{
    struct sw_list *all = &in->u->installations;

    if (all->next == &in->link && in->link.next != all)
        sw_timer_start(&sw_list_entry(in->link.next, struct installation, link)->timer, 0);
    if (in->work != NULL)
        in->job->update.canceled = true;
    sw_work_abandon(in->work);
    contents_free(in->part);
    fetched_archive_unref(in->archive);
    sw_timer_fini(&in->timer);
    sw_list_del(&in->link);
    sw_free(in);
}

void unit_project_cancel(struct unit *u)
{
    sw_list_each_safe(l, &u->installations)
        installation_free(sw_list_entry(l, struct installation, link));
}

/* @failed: NULL on success. */
static void end(struct installation *in, const struct sw_err *failed)
{
    struct sw_err err = failed != NULL ? *failed : (struct sw_err){ 0 };
    struct unit *u = in->u;

    if (err.code != 0)
        (void)sw_err_wrap(&err, "the project's files for %s", mount_of(u, in->index)->target);
    installation_free(in);
    if (unit_info(u).stage != CTR_AWAITING_FILES) {
        if (err.code != 0)
            task_on_warning(u->task, err.msg);
        u->files_due = !sw_list_empty(&u->installations);
        unit_save(u);
        sw_timer_start(&u->step, 0);
    } else if (err.code != 0 || sw_list_empty(&u->installations)) {
        unit_project_cancel(u);
        ctr_files_ready(u->ctr, &err);
    }
}

static void report_kept(const struct installation *in, const struct sw_strs *kept,
                        const char *cause)
{
    const Swarm__V1__Mount *m = mount_of(in->u, in->index);
    const char *below_root = strstr(kept->v[0], SW_PROJECT_ROOT) + strlen(SW_PROJECT_ROOT);
    SW_CLEANUP(sw_free_ptr) char *more = sw_asprintf(" and %zu more", kept->n - 1);
    SW_CLEANUP(sw_free_ptr)
    char *text =
        sw_asprintf(SW_PROJECT_KEPT_NOTICE
                    "%s %.100s%.100s%s. The task's version is kept "
                    "aside. To read it: swarm volume export %s/%s | tar -xvf - ./" PROJECT_KEPT,
                    cause, sw_project_mount_path(m), below_root, kept->n > 1 ? more : "",
                    in->u->w->hostname, m->source);

    log_warn("files of a task were kept aside volume=%s count=%zu", m->source, kept->n);
    sw_text_repair(text);
    task_add_notice(in->u->task, text);
}

static void report_conflicts(const struct installation *in, const struct sw_strs *paths)
{
    SW_CLEANUP(sw_free_ptr) char *more = sw_asprintf(" and %zu more", paths->n - 1);
    SW_CLEANUP(sw_free_ptr)
    char *text =
        sw_asprintf(SW_PROJECT_KEPT_NOTICE
                    "the project's change of %.100s%.100s%s was not applied, "
                    "because tasks have changed it too. To apply it, name the file in --upload",
                    sw_project_mount_path(mount_of(in->u, in->index)),
                    paths->v[0] + strlen(SW_PROJECT_ROOT), paths->n > 1 ? more : "");

    sw_text_repair(text);
    task_add_notice(in->u->task, text);
}

static void fetch_next(struct installation *in);

static void on_job_done(void *arg, void *data, const struct sw_err *failed)
{
    const struct project_job *job = data;
    struct installation *in = arg;

    in->work = NULL;
    sw_timer_stop(&in->timer);
    if (job->update.kept.n > 0)
        report_kept(in, &job->update.kept, "both the project and a task have changed");
    if (job->update.kept_untracked.n > 0)
        report_kept(in, &job->update.kept_untracked, "the project no longer has the uploaded file");
    if (job->update.conflicts.n > 0)
        report_conflicts(in, &job->update.conflicts);
    if (!job->needs_archive) {
        end(in, failed);
        return;
    }
    assert(in->archive == NULL);
    in->archive = archive_for(in);
    fetch_next(in);
}

static int start_job(void *arg, const struct container_spec *spec, struct sw_err *err)
{
    struct installation *in = arg;
    const struct sw_labels labels = translate_labels(task_assigned(in->u->task));
    const char *target = unit_container(in->u)->mounts[in->index]->target;
    struct sw_work_ops ops = { .work = project_job_run,
                               .done = on_job_done,
                               .free = project_job_free,
                               .arg = in,
                               .what = "update a volume" };

    if (spec->mounts[in->index].type != CONTAINER_MOUNT_BIND)
        return sw_err_set(err, SW_E_INVALID, "the volume must not have driver options");
    ops.data = in->job = project_job_new(spec, unit_container(in->u), in->index);
    (void)sw_files_owner_parse(translate_label(task_assigned(in->u->task), SW_LABEL_FILES_OWNER),
                               &in->job->update.uid, &in->job->update.gid);
    in->job->update.version = version_of(in->u, in->index);
    in->job->update.is_outdated = !decides(task_assigned(in->u->task), in->index);
    in->job->update.is_for_logs =
        !sw_mount_is_data(&labels, target) && sw_mount_use(&labels, target) != SW_MOUNT_DISPOSABLE;
    add_peers(in, true, &in->job->update.peers);
    in->job->update.n_own_peers = in->job->update.peers.n;
    add_peers(in, false, &in->job->update.peers);
    in->is_awaited = in->archive != NULL && !in->has_waited;
    if (in->archive != NULL)
        project_job_set_archive(in->job, in->archive);
    if (sw_work_start(&in->work, in->u->w->o.loop, &ops, err) < 0) {
        project_job_free(in->job);
        return err->code;
    }
    sw_timer_start(&in->timer, JOB_DEADLINE_S * UINT64_C(1000));
    return 0;
}

static void on_timer(void *arg)
{
    struct installation *in = arg;
    struct sw_err err;

    if (in->archive != NULL && !in->archive->is_complete) {
        fetch_next(in);
        return;
    }
    if (in->work == NULL && in->archive != NULL && must_await_peer(in)) {
        in->has_waited = true;
        sw_timer_start(&in->timer, PEER_WAIT_MS);
        return;
    }
    if (in->work != NULL)
        (void)sw_err_set(&err, SW_E_INTERNAL, "not written within %d s: check the node's disk",
                         JOB_DEADLINE_S);
    if (in->work != NULL || ctr_with_layout(in->u->ctr, start_job, in, &err) < 0)
        end(in, &err);
}

static int append_part(struct installation *in, struct sw_err *err)
{
    size_t n;
    const struct container_file *part = contents_files(in->part, &n);
    const int r = fetched_archive_append(in->archive, part->data, part->len, err);

    contents_free(sw_steal(in->part));
    return r;
}

static void on_part(void *arg, const struct sw_err *result)
{
    struct sw_err err = *result;

    if (err.code != 0 || append_part(arg, &err) < 0)
        end(arg, &err);
    else
        fetch_next(arg);
}

/* Only one part or page at a time is in locked memory. The archive need not be, because it goes to the disk. */
static void fetch_next(struct installation *in)
{
    const Swarm__V1__ContainerSpec *c = unit_container(in->u);
    Swarm__V1__SecretReference *part =
        sw_project_part(c, c->mounts[in->index], in->archive->n_parts + 1);
    Swarm__V1__ContainerSpec container = SWARM__V1__CONTAINER_SPEC__INIT;
    Swarm__V1__TaskSpec spec = SWARM__V1__TASK_SPEC__INIT;
    Swarm__V1__AssignedTask task = *task_assigned(in->u->task);
    const struct contents_options o = { .worker = &in->u->w->o,
                                        .task = &task,
                                        .node = unit_node(in->u->w),
                                        .offset = fetched_archive_offset(in->archive),
                                        .done = on_part,
                                        .arg = in };
    struct sw_err err;

    container.secrets = &part;
    container.n_secrets = 1;
    spec.container = &container;
    task.spec = &spec;
    in->archive->is_complete = part == NULL;
    if (part == NULL)
        sw_timer_start(&in->timer, 0);
    else if (is_being_fetched(in))
        sw_timer_start(&in->timer, PEER_WAIT_MS);
    else if (contents_new(&in->part, &o, &err) < 0)
        end(in, &err);
}

static void install(struct unit *u, size_t index)
{
    struct installation *in = sw_calloc(1, sizeof(*in));

    in->u = u;
    in->index = index;
    sw_timer_init(&in->timer, u->w->o.loop, on_timer, in);
    if (sw_list_empty(&u->installations))
        sw_timer_start(&in->timer, 0);
    sw_list_push_back(&u->installations, &in->link);
}

/* ---- when ------------------------------------------------------------------------------------ */

void unit_project_install(struct unit *u)
{
    unit_project_cancel(u);
    for (size_t i = 0; i < unit_container(u)->n_mounts; i++) {
        if (sw_project_mount_path(mount_of(u, i)) != NULL)
            install(u, i);
    }
}

static bool shares_files(const struct unit *a, const struct unit *b)
{
    const Swarm__V1__ContainerSpec *x = unit_container(a), *y = unit_container(b);

    for (size_t i = 0; i < x->n_mounts; i++) {
        for (size_t k = 0; k < y->n_mounts; k++) {
            if (sw_project_mounts_overlap(x->mounts[i], y->mounts[k]))
                return true;
        }
    }
    return false;
}

static void check_again_beside(const struct unit *changed)
{
    sw_list_each(l, &changed->w->units)
    {
        struct unit *u = sw_list_entry(l, struct unit, link);

        if (u->task == NULL || task_is_ending(u->task) || !shares_files(changed, u))
            continue;
        if (u->ctr != NULL && unit_info(u).stage != CTR_AWAITING_FILES)
            unit_project_cancel(u);
        u->files_due = true;
        unit_save(u);
        sw_timer_start(&u->step, 0);
    }
}

void unit_project_note_decision(struct unit *u, const Swarm__V1__AssignedTask *next)
{
    const Swarm__V1__AssignedTask *had = task_assigned(u->task);
    bool differs = false;

    for (size_t i = 0; i < had->n_decides_files; i++)
        differs |= decides(had, i) != decides(next, i);
    if (!differs)
        return;
    if (!sw_list_empty(&u->installations) && unit_info(u).stage == CTR_AWAITING_FILES)
        unit_project_install(u);
    check_again_beside(u); /* @u may have installed its files after the others were told */
}

/* An outdated task may have written to a single file that was replaced. The next update keeps that aside. */
static void note_end(struct unit *u)
{
    const Swarm__V1__AssignedTask *t = task_assigned(u->task);

    for (size_t i = 0; i < t->n_decides_files && !u->project_ended; i++) {
        u->project_ended = !decides(t, i);
        if (u->project_ended)
            check_again_beside(u);
    }
}

void unit_project_update(struct unit *u)
{
    if (u->ctr != NULL && task_is_ending(u->task) && !unit_has_process(u))
        note_end(u);
    if (!u->files_due || !sw_list_empty(&u->installations) || !unit_has_process(u) ||
        task_is_ending(u->task))
        return;
    for (size_t i = 0; i < unit_container(u)->n_mounts; i++) {
        if (sw_project_mount_is_named(mount_of(u, i)) && decides(task_assigned(u->task), i))
            install(u, i);
    }
    u->files_due = !sw_list_empty(&u->installations);
}
