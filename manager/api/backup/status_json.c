/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/backup/status_json.h"

#include <jansson.h>

#include "common/backup/choice.h"
#include "common/backup/key.h"
#include "common/backup/manifest.h"
#include "common/backup/messages.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/rules/service/backup.h"
#include "common/rules/service/backup_mount.h"
#include "manager/backup/data_places/backup_choice.h"
#include "manager/backup/data_places/data_places.h"
#include "manager/backup/scheduled/policy/status.h"
#include "manager/backup/scheduled/scheduled.h"
#include "manager/status/why/text.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/resource/holds.h"
#include "manager/volume/folder.h"
#include "manager/volume/host_name/host_name.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/record.h"
#include "proto/pb.h"

static void set_time(json_t *o, const char *name, int64_t ns)
{
    api_put_time(o, name, (uint64_t)ns);
}

static void add_volumes(json_t *list, const struct view *v, const struct view_node *node)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__SnapshotNode *all = backup_node_volumes(v, node);

    for (size_t i = 0; i < all->n_volumes; i++) {
        const Swarm__V1__SnapshotVolume *volume = all->volumes[i];
        json_t *j = json_pack("{s:s}", "NodeID", node->o->id);

        api_put_text(j, "Hostname", node_hostname(node->n));
        api_put_text(j, "Name", volume->name);
        set_time(j, "SavedAt", volume->saved_ns);
        api_put_text(j, "Error", volume->error);
        api_put_text(j, "Excluded", volume->excluded);
        api_put_flag(j, "ByLabel", volume->by_label);
        (void)json_array_append_new(list, j);
    }
}

static const char *state_of(const struct api *a, const Swarm__V1__SnapshotSchedule *s)
{
    if (holds_is_held(a->view, HOLD_BACKUPS))
        return "held";
    if (backups_is_running(a->o.backups))
        return "running";
    return s->suspended ? "suspended" : "scheduled";
}

static void add_times(json_t *j, const struct view *v, int64_t now_ns)
{
    set_time(j, "NextRunAt", backup_due_ns(v, now_ns) / SW_NS_PER_S * SW_NS_PER_S);
    set_time(j, "LastCompleteAt", backup_status(v)->complete_ns);
}

static void add_runs(json_t *j, const struct view *v)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf problem = SW_BUF_INIT;
    const Swarm__V1__SnapshotStatus *s = backup_status(v);
    int64_t now_ns = sw_now_ns();
    json_t *last;

    add_times(j, v, now_ns);
    set_time(j, "ProblemSince", backup_problem(v, now_ns, &problem));
    api_put_text(j, "Problem", sw_buf_str(&problem));
    if (s->backup_ns == 0)
        return;
    last = json_pack("{s:s,s:s,s:I}", "ID", s->backup_id, "State",
                     s->missing[0] != '\0' ? "partial" : "complete", "Duration",
                     (json_int_t)s->duration_ns);
    set_time(last, "CreatedAt", s->backup_ns);
    if (s->pause_ms > 0)
        (void)json_object_set_new(last, "PauseMs", json_integer(s->pause_ms));
    api_put_text(last, "PauseVolume", s->pause_volume);
    api_put_text(last, "PauseWarning", s->long_pause);
    (void)json_object_set_new(j, "LastBackup", last);
}

static void add_retention(json_t *j, const Swarm__V1__SnapshotSchedule *schedule,
                          const Swarm__V1__SnapshotRetention *r)
{
    const struct retention_policy policy = backup_schedule_policy(schedule);
    json_t *copies = json_array();

    (void)json_object_update_new(
        j, json_pack("{s:i,s:i,s:i,s:i,s:b,s:o}", "KeepHourly", (int)schedule->keep_hourly,
                     "KeepDaily", (int)schedule->keep_daily, "KeepWeekly",
                     (int)schedule->keep_weekly, "KeepMonthly", (int)schedule->keep_monthly,
                     "AppendOnly", r != NULL && r->append_only, "LastCopies", copies));
    for (size_t i = 0; r != NULL && i < r->n_last_copies; i++) {
        json_t *copy = json_object();

        api_put_text(copy, "Volume", r->last_copies[i]->name);
        api_put_text(copy, "BackupID", r->last_copies[i]->backup_id);
        if (!r->append_only)
            set_time(copy, "ExpiresAt",
                     retention_last_copy_expiry_ns(&policy, r->last_copies[i]->created_ns));
        (void)json_array_append_new(copies, copy);
    }
    if (r != NULL && r->more_last_copies > 0)
        (void)json_object_set_new(j, "MoreLastCopies", json_integer(r->more_last_copies));
}

static void add_checks(json_t *j, const Swarm__V1__SnapshotStatus *s)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf damage = SW_BUF_INIT;
    json_t *last;

    (void)backup_damage(s, &damage);
    api_put_text(j, "Damage", sw_buf_str(&damage));
    set_time(j, "LastCheckAt", s->check_ns);
    api_put_text(j, "CheckError", s->check_error);
    if (s->verification == NULL)
        return;
    last = json_object();
    api_put_text(last, "ID", s->verification->backup_id);
    api_put_text(last, "Result", s->verification->result);
    set_time(last, "EndedAt", s->verification->ended_ns);
    (void)json_object_set_new(j, "LastVerification", last);
}

/* A restore holds the service until the files of such a folder are there. */
static bool is_unsaved(const struct data_place *p)
{
    return p->host_path != NULL && p->choice == SW_FOLDER_BACKUP_IF_WRITTEN && p->unchanged &&
           p->backup == NULL;
}

static void on_place(void *list, const struct data_place *p)
{
    SW_CLEANUP(sw_free_ptr) char *reason = NULL;

    if (!is_unsaved(p))
        return;
    reason = sw_asprintf("no task has changed it; set the service label " SW_LABEL_MOUNT
                         "%s=backup to save it, or =disposable to leave it out",
                         p->target);
    (void)json_array_append_new(list, json_pack("{s:s,s:o,s:s,s:o,s:o,s:o}", "NodeID",
                                                p->node->o->id, "Hostname", why_hostname(p->node),
                                                "Type", "bind", "Name", why_text(p->host_path),
                                                "Services", why_texts(p->services.v, p->services.n),
                                                "Reason", why_text(reason)));
}

static void on_gap(void *list, const struct view_node *node)
{
    (void)json_array_append_new(list,
                                json_pack("{s:s,s:o,s:s,s:s}", "NodeID", node->o->id, "Hostname",
                                          why_hostname(node), "Type", "unknown", "Reason",
                                          "it has not reported all of its volumes and mounts"));
}

/* The mounts with data that backups neither save nor leave out at a user's request. It reads all nodes and tasks. */
static json_t *unsaved_json(const struct view *v)
{
    SW_CLEANUP(data_places_fini) struct data_places places = { 0 };
    const struct data_places_visitor visitor = { on_place, on_gap, json_array() };

    while (data_places_step(&places, v, &visitor) > 0)
        continue;
    return visitor.arg;
}

json_t *api_backup_status_json(const struct api *a)
{
    const Swarm__V1__SnapshotSchedule *s = backup_schedule(a->view);
    json_auto_t *key = backup_schedule_key(s);
    SW_CLEANUP(sw_free_ptr) char *location = backup_key_location(key);
    const struct view_node *node;
    json_t *j;

    if (s == NULL)
        return NULL;
    node = view_as_node(view_by_id(a->view, VIEW_NODE, s->node_id));
    j = json_pack("{s:s,s:s,s:I,s:I,s:s,s:[]}", "Repository", location, "Cron", s->cron, "Keep",
                  (json_int_t)s->keep, "Timeout", (json_int_t)s->timeout_ns, "State",
                  state_of(a, s), "Volumes");
    api_put_text(j, "NodeID", s->node_id);
    api_put_text(j, "Hostname", node_hostname(view_node_msg(node)));
    add_runs(j, a->view);
    add_retention(j, s, backup_status(a->view)->retention);
    add_checks(j, backup_status(a->view));
    view_each_node(n, a->view) add_volumes(json_object_get(j, "Volumes"), a->view, n);
    (void)json_object_set_new(j, "Unsaved", unsaved_json(a->view));
    return j;
}

json_t *api_backup_summary_json(const struct api *a)
{
    const Swarm__V1__SnapshotSchedule *s = backup_schedule(a->view);
    json_t *j = json_pack("{s:s}", "State", s != NULL ? state_of(a, s) : "off");

    if (s != NULL)
        add_times(j, a->view, sw_now_ns());
    return j;
}

static const char *origin_of(bool imported)
{
    return imported ? COPY_ORIGIN_IMPORTED : COPY_ORIGIN_CREATED;
}

static bool has_service(const struct view *v, const Swarm__V1__Volume *record,
                        const Swarm__V1__VolumeCopy *home)
{
    if (folder_is_name(record->name))
        return backup_wants_home(v, record, home);
    for (size_t i = 0; i < home->n_users; i++) {
        if (view_by_name(v, VIEW_SERVICE, home->users[i]->service) != NULL)
            return true;
    }
    return false;
}

/* @id: owned. It, @origin, @record and @copy may be NULL. */
static json_t *copy_json(const struct view *v, const Swarm__V1__Volume *record,
                         const Swarm__V1__VolumeCopy *copy, char *id, const char *origin)
{
    const bool is_home = copy != NULL && copy->n_users > 0;
    const bool is_dangling = is_home && !has_service(v, record, copy);
    const bool is_unwritten = is_home && !copy->has_data;
    const char *state = is_dangling ? "dangling" : copy != NULL ? volume_copy_state(copy) : "";
    json_t *j = CODEC_WRITE(known_volume_codec, Swarm__V1__ManifestEntry,
                            .copy_state = CODEC_TEXT(is_unwritten ? "unwritten" : state),
                            .copy_id = id, .copy_origin = CODEC_TEXT(origin));

    if (is_unwritten)
        (void)json_object_set_new(j, "StateIfWritten", json_string(state));
    if (is_dangling)
        (void)json_object_set_new(j, "UsedNs", json_integer((json_int_t)copy->used_ns));
    sw_free(id);
    return j;
}

static json_t *replicated_json(const Swarm__V1__ReplicatedVolume *volume, char *name,
                               char *hostname)
{
    SW_CLEANUP(sw_free_ptr) char *id = sw_asprintf("replicated-%s", volume->id);

    return CODEC_WRITE(
        known_volume_codec, Swarm__V1__ManifestEntry, .name = name, .hostname = hostname,
        .driver = CODEC_TEXT(REPLICATED_DRIVER), .copy_state = CODEC_TEXT("current"), .copy_id = id,
        .copy_origin = CODEC_TEXT(origin_of(volume->from_local || volume->imported)));
}

/* A folder has no identity, so its node stands for one. A restore can then tell that a replica has started on
 * another node without its files, which leaves the former home diverged. */
static void add_folder(json_t *by_name, const struct view *v, const Swarm__V1__Volume *record,
                       const struct view_node *node)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_backup_bind_name(record->name);
    const Swarm__V1__VolumeCopy *copy = volume_copy_on(record, node->o->key);
    const char *origin = COPY_ORIGIN_IMPORTED;
    bool is_wanted = copy->n_users > 0;

    for (size_t i = 0; i < record->n_copies; i++) {
        if (record->copies[i]->n_departed > 0)
            origin = NULL;
        is_wanted = is_wanted || backup_wants_home(v, record, record->copies[i]);
    }
    if (is_wanted)
        (void)json_object_set_new(
            by_name, name, copy_json(v, record, copy, sw_asprintf("bind-%s", node->o->id), origin));
}

/* Those of a global service have no record, and a record may be named after a template. */
static void add_reported_folders(json_t *by_name, const struct view *v,
                                 const struct view_node *node)
{
    const Swarm__V1__NodeMount *m;

    for (size_t i = 0; (m = node_mount_at(node->n, i)) != NULL; i++) {
        const struct view_service *s = view_service_by_name(v, m->service);
        SW_CLEANUP(sw_free_ptr) char *name = sw_backup_bind_name(m->host_path);

        if (s != NULL && m->host_path[0] != '\0' && !m->ended &&
            m->content == MOUNT_CONTENT(HAS_DATA) && node_mount_may_have_data(m) &&
            backup_choice_of(s->s->spec, m->target) != SW_FOLDER_BACKUP_OFF &&
            json_object_get(by_name, name) == NULL)
            (void)json_object_set_new(by_name, name, copy_json(v, NULL, NULL, NULL, NULL));
    }
}

/* Return: NULL if it has none; release it with sw_free(). */
static char *id_of_home(const Swarm__V1__VolumeCopy *home)
{
    return home->id != 0 ? sw_asprintf("%llu", (unsigned long long)home->id) : NULL;
}

/* Nodes list no folders. They list a slot volume only once they have seen a write, which may be during the backup. */
static void add_unlisted(json_t *by_name, const struct view *v, const struct view_node *node)
{
    view_each(o, v, VIEW_VOLUME)
    {
        const Swarm__V1__Volume *record = o->msg;
        const Swarm__V1__VolumeCopy *copy = volume_copy_on(record, node->o->key);

        if (copy == NULL || json_object_get(by_name, record->name) != NULL)
            continue;
        if (folder_is_name(record->name)) {
            if (folder_record_is_path(record))
                add_folder(by_name, v, record, node);
        } else if (copy->n_users > 0 && (!copy->has_data || copy->written)) {
            (void)json_object_set_new(by_name, record->name,
                                      copy_json(v, record, copy, id_of_home(copy), NULL));
        }
    }
}

static void add_host_names(json_t *by_name, const struct view *v, const struct view_node *node)
{
    const char *name;
    json_t *volume;

    json_object_foreach(by_name, name, volume)
    {
        SW_CLEANUP(pb_free_ptr)
        Swarm__V1__ManifestEntry *entry = pb_new(&swarm__v1__manifest_entry__descriptor);

        host_names_save(v, name, node->o->key, &entry->n_host_names, &entry->host_names);
        (void)json_object_update_new(volume, codec_write(&manifest_entry_codec, entry));
    }
}

json_t *api_backup_node_json(const struct view *v, const struct view_node *node)
{
    const Swarm__V1__NodeDescription *d = node->n->description;
    json_t *by_name = json_object();

    for (size_t i = 0; d != NULL && i < d->n_volumes; i++) {
        const Swarm__V1__NodeVolume *volume = d->volumes[i];
        const Swarm__V1__VolumeIdentity *identity = volume->identity;
        const Swarm__V1__Volume *record = volume_record(v, volume->name);

        if (!volume->mounted && volume->driver[0] == '\0')
            (void)json_object_set_new(
                by_name, volume->name,
                copy_json(v, record, volume_copy_on(record, node->o->key),
                          identity != NULL ? sw_asprintf("%llu", (unsigned long long)identity->id)
                                           : NULL,
                          identity != NULL ? origin_of(identity->imported_ns != 0) : NULL));
    }
    replicated_volume_each(r, v)
    {
        const Swarm__V1__ReplicatedVolume *volume = replicated_volume_of(v, r);

        if (volume != NULL && volume->config->primary == node->o->key)
            (void)json_object_set_new(by_name, r->name, replicated_json(volume, NULL, NULL));
    }
    add_unlisted(by_name, v, node);
    add_reported_folders(by_name, v, node);
    add_host_names(by_name, v, node);
    return by_name;
}

static bool is_lost(const struct view *v, const Swarm__V1__ReplicatedVolume *volume)
{
    const Swarm__V1__Annotations a = { .labels = volume->labels, .n_labels = volume->n_labels };

    return volume->config->state > REPLICA_STATE(CREATING) &&
           volume->config->state != REPLICA_STATE(REMOVING) &&
           view_node(v, volume->config->primary) == NULL &&
           sw_backup_mode(view_label(&a, SW_LABEL_BACKUP)) != SW_BACKUP_OFF;
}

/* A home that never had a node is from the restore of the cluster. If its files were restored, they have another name. */
static void add_lost_homes(json_t *list, const struct view *v, const Swarm__V1__Volume *record)
{
    for (size_t i = 0; i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *home = record->copies[i];
        SW_CLEANUP(sw_free_ptr) char *name = NULL;
        SW_CLEANUP(sw_free_ptr) char *id = NULL;

        if (!home->has_data || view_node(v, home->node) != NULL ||
            (home->node == 0 && home->former_node == 0) ||
            home->loss == VOLUME_LOSS(REMOVED_BY_USER) || !backup_wants_home(v, record, home))
            continue;
        name = folder_is_name(record->name) ? sw_backup_bind_name(record->name)
                                            : sw_strdup(record->name);
        id = id_of_home(home);
        (void)json_array_append_new(list, CODEC_WRITE(known_volume_codec, Swarm__V1__ManifestEntry,
                                                      .name = name, .hostname = home->hostname,
                                                      .copy_state = CODEC_TEXT("current"),
                                                      .copy_id = id));
    }
}

json_t *api_backup_lost_json(const struct view *v)
{
    json_t *list = json_array();

    replicated_volume_each(r, v)
    {
        const Swarm__V1__ReplicatedVolume *volume = replicated_volume_of(v, r);

        if (volume != NULL && is_lost(v, volume))
            (void)json_array_append_new(list,
                                        replicated_json(volume, r->name, volume->primary_hostname));
    }
    view_each(o, v, VIEW_VOLUME)
    {
        add_lost_homes(list, v, o->msg);
    }
    return list;
}
