/* SPDX-License-Identifier: Apache-2.0
 * plan.c - GET /nodes/{id}/captures/plan: the volumes to back up, in groups, and those that are left out.
 *
 * Two volumes are in one group if a container writes to both. Read-only mounts do not count, or a volume
 * with certificates would make all its users pause together.
 *
 *   examine the mounts --> survey the folders on a thread --> reply */
#include <string.h>

#include "agent/api/backup/folder_survey.h"
#include "agent/api/backup/forecast.h"
#include "agent/api/backup/mounts.h"
#include "agent/api/backup/priv.h"
#include "agent/api/volume/users.h"
#include "agent/cluster/mounts/mounts.h"
#include "agent/container/policy.h"
#include "agent/volume/local.h"
#include "common/base/alloc.h"
#include "common/base/text.h"
#include "common/io/timer.h"
#include "common/io/work.h"
#include "common/rules/service/backup_mount.h"

#define POLL_MS   10
#define POLLS_MAX 2000 /* each path that hangs takes a second */
#define SURVEY_MS 20000
/* A media library would fill the repository, and then no backup could be made at all. */
#define UNDECLARED_MAX_GIB 10

struct survey { /* belongs to the thread; the lists have paths */
    struct sw_strs folders, limited;
    struct sw_strs large, inner_mounts; /* the result */
};

struct plan {
    struct http_request *req;
    const struct agent_api *a;
    struct writers writers;
    struct sw_err policy; /* its code is 0 if transfers are allowed */
    json_t *included;     /* an object with the names that have no group yet */
    Swarm__V1__CapturePlan *reply;
};

static void include(struct plan *p, const char *name, const char *path)
{
    (void)json_object_set_new(p->included, name, json_true());
    if (path != NULL && p->reply->has_paths) {
        Swarm__V1__Label *pair = pb_new(&swarm__v1__label__descriptor);

        pb_set_string(&pair->key, name);
        pb_set_string(&pair->value, path);
        pb_add(&p->reply->n_paths, &p->reply->paths, pair);
    }
}

static void classify(struct plan *p, const char *name, const struct volume_info *info)
{
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    struct sw_err ignored;

    if (volume_find_files(p->a, name, &path, &ignored) == SW_E_PRECONDITION)
        capture_plan_exclude(
            p->reply, name, "options",
            local_volume_folder(local_volume_find(p->a->volumes, name)) != NULL
                ? "it is bound to a folder, which is saved under its path once a task has written "
                  "to it"
                : "it has driver options, so its files are not stored on the node");
    else if (!http_query_bool(p->req, "copy", false) &&
             writers_mode(&p->writers, name, info->labels, info->n_labels) == SW_BACKUP_OFF)
        capture_plan_exclude(p->reply, name, "label",
                             sw_backup_is_replaced(name) ? SW_BACKUP_REPLACED_REASON
                                                         : "the label " SW_LABEL_BACKUP
                                                           " is \"off\"");
    else if (p->policy.code != 0)
        capture_plan_exclude(p->reply, name, "policy", p->policy.msg);
    else if (info->missing)
        capture_plan_exclude(p->reply, name, "missing", "its directory has vanished");
    else
        include(p, name, info->may_freeze ? NULL : path);
}

static void add_to_plan(void *arg, const struct volume *v)
{
    struct plan *p = arg;
    const struct volume_info info = v->driver->describe(v);

    if (v->driver->files == NULL) {
        SW_CLEANUP(sw_free_ptr)
        char *reason = sw_asprintf("it belongs to the plugin %s", info.driver);

        capture_plan_exclude(p->reply, v->name, "plugin", reason);
    } else if (!info.anonymous && !info.standby &&
               volume_find(p->a->volumes, v->name, VOLUME_FOR_FILES) == v) {
        classify(p, v->name, &info);
        if (task_mounts_is_unwritten(p->a->mounts, v->name))
            pb_add(&p->reply->n_unwritten, &p->reply->unwritten, sw_strdup(v->name));
    }
}

/* ---- folders ---- */

/* @names: gets those of all folders that containers write to. */
static void list_folders(const struct writers *all, struct sw_strs *names)
{
    for (size_t i = 0; i < all->n; i++) {
        for (size_t k = 0; k < all->v[i].mounts.n; k++)
            sw_strs_insert(names, all->v[i].mounts.v[k].name);
    }
}

static bool query_has(const struct http_request *req, const char *parameter, const char *name)
{
    const char *value;

    for (size_t i = 0; (value = http_query_nth(req, parameter, i)) != NULL; i++) {
        if (strcmp(value, name) == 0)
            return true;
    }
    return false;
}

/* Files that were restored or copied to this node are data, although no task has changed them here. Only the client
 * knows of those. */
static bool is_wanted(const struct http_request *req, const char *name,
                      const struct backup_mount_plan *folder)
{
    return folder->declared || folder->written || query_has(req, "saved", name) ||
           query_has(req, "written", name);
}

static void add_folder(struct plan *p, const char *name, const struct sw_strs *large)
{
    struct backup_mount_plan folder;

    if (!backup_mount_plan(p->a, &p->writers, name, &folder) || !is_wanted(p->req, name, &folder))
        return;
    if (sw_strs_has(large, folder.path)) {
        folder.cause = "size";
        (void)sw_err_set(
            &folder.reason, SW_E_PRECONDITION,
            "it has more than %d GiB; set the service label swarm.mount.PATH=backup to "
            "save it, or swarm.backup=off to leave it out",
            UNDECLARED_MAX_GIB);
    }
    if (folder.cause != NULL)
        capture_plan_exclude(p->reply, name, folder.cause, folder.reason.msg);
    else
        include(p, name, folder.path);
}

static void add_folders(struct plan *p, const struct survey *s)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    list_folders(&p->writers, &names);
    for (size_t i = 0; i < names.n; i++)
        add_folder(p, names.v[i], &s->large);
    for (size_t i = 0; i < s->inner_mounts.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = sw_backup_bind_name(s->inner_mounts.v[i]);

        if (!sw_strs_has(&names, name))
            capture_plan_exclude(p->reply, name, "nested",
                                 "it is another file system inside a bind mount; give it a bind "
                                 "mount of its own");
    }
}

static struct survey *survey_new(const struct agent_api *a, const struct http_request *req)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    SW_CLEANUP(writers_fini) struct writers writers = { 0 };
    struct survey *s = sw_calloc(1, sizeof(*s));
    struct backup_mount_plan folder;

    writers_find(a, &writers);
    list_folders(&writers, &names);
    for (size_t i = 0; i < names.n; i++) {
        if (!backup_mount_plan(a, &writers, names.v[i], &folder) || folder.cause != NULL ||
            !is_wanted(req, names.v[i], &folder))
            continue;
        sw_strs_add(&s->folders, folder.path);
        /* A database must not drop out of the backups because it has grown. */
        if (!folder.declared && !query_has(req, "saved", names.v[i]))
            sw_strs_add(&s->limited, folder.path);
    }
    return s;
}

static int survey_run(void *data, struct sw_err *err)
{
    struct survey *s = data;

    (void)err;
    for (size_t i = 0; i < s->folders.n; i++) {
        const char *path = s->folders.v[i];

        if (sw_strs_has(&s->limited, path) &&
            folder_exceeds(path, (uint64_t)UNDECLARED_MAX_GIB << 30))
            sw_strs_add(&s->large, path);
        else
            folder_inner_mounts(path, &s->inner_mounts);
    }
    return 0;
}

static void survey_free(void *data)
{
    struct survey *s = data;

    sw_strs_fini(&s->folders);
    sw_strs_fini(&s->limited);
    sw_strs_fini(&s->large);
    sw_strs_fini(&s->inner_mounts);
    sw_free(s);
}

/* ---- groups ---- */

static void add_volumes_of(struct plan *p, const struct writer *w, struct sw_strs *group)
{
    for (size_t i = 0; i < w->spec->n_mounts; i++) {
        const char *name = writer_volume(w->spec->mounts[i]);

        if (name != NULL && json_object_del(p->included, name) == 0)
            sw_strs_insert(group, name);
    }
    for (size_t i = 0; i < w->mounts.n; i++) {
        if (json_object_del(p->included, w->mounts.v[i].name) == 0)
            sw_strs_insert(group, w->mounts.v[i].name);
    }
}

static Swarm__V1__CaptureGroup *take_group(struct plan *p)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs group = { 0 };
    Swarm__V1__CaptureGroup *taken = pb_new(&swarm__v1__capture_group__descriptor);

    sw_strs_add(&group, json_object_iter_key(json_object_iter(p->included)));
    (void)json_object_del(p->included, group.v[0]);
    for (size_t before = 0; before < group.n;) {
        before = group.n;
        for (size_t i = 0; i < p->writers.n; i++) {
            if (writer_has_any(&p->writers.v[i], &group))
                add_volumes_of(p, &p->writers.v[i], &group);
        }
    }
    for (size_t i = 0; i < group.n; i++)
        pb_add(&taken->n_names, &taken->names, sw_strdup(group.v[i]));
    return taken;
}

static void reply_plan(struct http_request *req, struct node_backup *b, const struct survey *s)
{
    struct plan p = { .req = req, .a = b->a };

    /* A typing error in the policy is not a decision to do without backups. */
    if (policy_check(p.a->policy, NULL, &p.policy) < 0) {
        http_reply_error(req, 500, "%s", p.policy.msg);
        return;
    }
    p.included = json_object();
    p.reply = pb_new(&swarm__v1__capture_plan__descriptor);
    p.reply->has_paths = http_query_bool(req, "paths", false);
    writers_find(p.a, &p.writers);
    p.policy.code = policy_check_volume_transfer(p.a->policy, &p.policy);
    sw_text_repair(p.policy.msg);
    volumes_each(p.a->volumes, NULL, add_to_plan, &p);
    add_folders(&p, s);
    while (json_object_size(p.included) > 0)
        pb_add(&p.reply->n_groups, &p.reply->groups, take_group(&p));
    if (http_query_bool(req, "ways", false))
        forecast_reply(b, req, sw_steal(p.reply));
    else
        http_reply_json(req, 200, codec_write(&capture_plan_codec, p.reply));
    pb_free(p.reply);
    json_decref(p.included);
    writers_fini(&p.writers);
}

/* ---- the request ---- */

struct pending_plan {
    struct sw_list link; /* node_backup.plans */
    struct node_backup *b;
    struct http_request *req;
    struct sw_timer poll;
    unsigned polls;
    struct sw_work *survey; /* or NULL */
};

static void pending_free(struct pending_plan *p)
{
    sw_list_del(&p->link);
    sw_timer_fini(&p->poll);
    sw_work_abandon(p->survey);
    sw_free(p);
}

/* Without a result, all folders are saved. */
static void on_surveyed(void *arg, void *data, const struct sw_err *err)
{
    struct pending_plan *p = arg;

    p->survey = NULL;
    reply_plan(p->req, p->b, err == NULL ? data : &(struct survey){ 0 });
    pending_free(p);
}

static void start_survey(struct pending_plan *p)
{
    struct survey *s = survey_new(p->b->a, p->req);
    const struct sw_work_ops job = { .work = survey_run,
                                     .done = on_surveyed,
                                     .free = survey_free,
                                     .data = s,
                                     .arg = p,
                                     .deadline_ms = SURVEY_MS,
                                     .what = "measure the folders" };
    struct sw_err ignored;

    if (s->folders.n > 0 && sw_work_start(&p->survey, p->b->a->loop, &job, &ignored) == 0)
        return;
    on_surveyed(p, s, NULL);
    survey_free(s);
}

static void on_poll(void *arg)
{
    struct pending_plan *p = arg;

    if (task_mounts_is_examining(p->b->a->mounts) && p->polls++ < POLLS_MAX)
        sw_timer_start(&p->poll, POLL_MS);
    else
        start_survey(p);
}

void backup_on_plan(struct http_request *req, void *arg)
{
    struct node_backup *b = arg;
    struct pending_plan *p = sw_calloc(1, sizeof(*p));

    p->b = b;
    p->req = req;
    sw_list_push_back(&b->plans, &p->link);
    sw_timer_init(&p->poll, b->a->loop, on_poll, p);
    task_mounts_examine(b->a->mounts);
    on_poll(p);
}

void backup_drop_plans(struct node_backup *b)
{
    sw_list_each_safe(l, &b->plans)
    {
        struct pending_plan *p = sw_list_entry(l, struct pending_plan, link);

        http_reply_error(p->req, 503, "swarmd is stopping on node %s", b->a->hostname);
        pending_free(p);
    }
}
