/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/backup/scheduled/policy/schedule.h"

#include <string.h>

#include "common/backup/key.h"
#include "common/backup/manifest.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/json/member.h"
#include "common/rules/calendar/schedule.h"
#include "manager/view/resource/resource.h"
#include "proto/pb.h"

#define DEFAULT_CRON       "@daily"
#define DEFAULT_KEEP       14
#define DEFAULT_TIMEOUT_NS (300 * SW_NS_PER_S)

static const struct {
    const char *member;
    uint32_t periods; /* by default */
} tiers[RETENTION_TIERS] = {
    [RETENTION_HOURLY] = { "KeepHourly", 0 },
    [RETENTION_DAILY] = { "KeepDaily", 14 },
    [RETENTION_WEEKLY] = { "KeepWeekly", 8 },
    [RETENTION_MONTHLY] = { "KeepMonthly", 6 },
};

const Swarm__V1__SnapshotSchedule *backup_schedule(const struct view *v)
{
    return resource_get(v, RESOURCE_BACKUP_SCHEDULE, "", &swarm__v1__snapshot_schedule__descriptor);
}

json_t *backup_schedule_key(const Swarm__V1__SnapshotSchedule *s)
{
    json_t *key = sw_allocated(json_object());

    for (size_t i = 0; s != NULL && i < s->n_key; i++)
        (void)json_object_set_new(key, s->key[i]->name, json_string(s->key[i]->value));
    return key;
}

void backup_schedule_set_key(Swarm__V1__SnapshotSchedule *s, json_t *key)
{
    const json_t *value;
    const char *name;

    while (s->n_key > 0)
        pb_free(s->key[--s->n_key]);
    json_object_foreach(key, name, value)
    {
        Swarm__V1__SnapshotVariable *variable;

        if (json_string_length(value) == 0)
            continue;
        variable = pb_new(&swarm__v1__snapshot_variable__descriptor);
        pb_set_string(&variable->name, name);
        pb_set_string(&variable->value, json_string_value(value));
        pb_add(&s->n_key, &s->key, variable);
    }
}

struct retention_policy backup_schedule_policy(const Swarm__V1__SnapshotSchedule *s)
{
    return (struct retention_policy){
        .keep = s->keep,
        .periods = { s->keep_hourly, s->keep_daily, s->keep_weekly, s->keep_monthly },
        .last_copies_since_ns = s->last_copies_since_ns,
    };
}

void backup_schedule_add_default_tiers(json_t *body)
{
    for (size_t i = 0; i < RETENTION_TIERS && json_object_get(body, "Keep") == NULL; i++)
        (void)json_object_update_missing_new(
            body, json_pack("{s:i}", tiers[i].member, (int)tiers[i].periods));
}

static bool same_location(const json_t *a, const json_t *b)
{
    SW_CLEANUP(sw_free_ptr) char *of_a = backup_key_location(a);
    SW_CLEANUP(sw_free_ptr) char *of_b = backup_key_location(b);

    return strcmp(of_a, of_b) == 0;
}

bool backup_same_repository(const Swarm__V1__SnapshotSchedule *a,
                            const Swarm__V1__SnapshotSchedule *b)
{
    json_auto_t *of_a = backup_schedule_key(a);
    json_auto_t *of_b = backup_schedule_key(b);

    return a != NULL && b != NULL && same_location(of_a, of_b) &&
           strcmp(a->node_id, b->node_id) == 0;
}

static bool is_member(const char *name, const json_t *value)
{
    static const struct {
        const char *name;
        json_type type;
    } members[] = {
        { "Variables", JSON_OBJECT }, { "NodeID", JSON_STRING },   { "Cron", JSON_STRING },
        { "Keep", JSON_INTEGER },     { "Timeout", JSON_INTEGER }, { "Suspended", JSON_TRUE },
        { "Suspended", JSON_FALSE },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(members); i++) {
        if (strcmp(members[i].name, name) == 0 && members[i].type == json_typeof(value))
            return true;
    }
    for (size_t i = 0; i < RETENTION_TIERS; i++) {
        if (strcmp(tiers[i].member, name) == 0)
            return json_is_integer(value);
    }
    return false;
}

/* The credentials of one server must not be sent to another. The password stays, for a repository that
 * has moved; manager/api/backup/setup.c replaces it for a new one. */
static int merge_key(Swarm__V1__SnapshotSchedule *s, const json_t *body, const char *password,
                     struct sw_err *err)
{
    json_t *given = json_object_get(body, "Variables");
    bool has_repository = json_object_get(given, BACKUP_KEY_REPOSITORY) != NULL;
    json_auto_t *old = backup_schedule_key(s);
    json_auto_t *key = json_pack("{s:s}", BACKUP_KEY_PASSWORD,
                                 s->n_key > 0 ? sw_json_text(old, BACKUP_KEY_PASSWORD) : password);

    if (!has_repository || same_location(old, given))
        (void)json_object_update(key, old);
    (void)json_object_update(key, given);
    if (backup_key_check(key, err) < 0)
        return err->code;
    if (has_repository)
        pb_set_string(&s->node_id, backup_key_backend(key) == BACKUP_DIRECTORY
                                       ? sw_json_text(body, "NodeID")
                                       : "");
    backup_schedule_set_key(s, key);
    return 0;
}

static int merge_settings(Swarm__V1__SnapshotSchedule *s, const json_t *body, struct sw_err *err)
{
    int64_t keep = json_object_get(body, "Keep") != NULL ? sw_json_int(body, "Keep") : s->keep;
    struct sw_schedule parsed;

    if (json_object_get(body, "Cron") != NULL)
        pb_set_string(&s->cron, sw_json_text(body, "Cron"));
    if (json_object_get(body, "Timeout") != NULL)
        s->timeout_ns = sw_json_int(body, "Timeout");
    if (json_object_get(body, "Suspended") != NULL)
        s->suspended = json_is_true(json_object_get(body, "Suspended"));
    if (keep < 1 || keep > BACKUP_KEEP_MAX)
        return sw_err_set(err, SW_E_INVALID, "the number of backups to keep must be from 1 to %d",
                          BACKUP_KEEP_MAX);
    if (s->timeout_ns < SW_NS_PER_S || s->timeout_ns > 3600 * SW_NS_PER_S)
        return sw_err_set(err, SW_E_INVALID, "the timeout must be from 1s to 1h");
    s->keep = (uint32_t)keep;
    return sw_schedule_parse(s->cron, &parsed, err) < 0 ? sw_err_wrap(err, "invalid schedule") : 0;
}

/* A schedule that began without tiers has promised to keep every last copy. */
static int merge_tiers(Swarm__V1__SnapshotSchedule *s, const json_t *body, bool is_new,
                       int64_t now_ns, struct sw_err *err)
{
    uint32_t *const periods[RETENTION_TIERS] = { &s->keep_hourly, &s->keep_daily, &s->keep_weekly,
                                                 &s->keep_monthly };

    for (size_t i = 0; i < RETENTION_TIERS; i++) {
        const json_t *given = json_object_get(body, tiers[i].member);
        const int64_t n = given != NULL ? json_integer_value(given) : *periods[i];

        if (n < 0 || n > BACKUP_KEEP_MAX)
            return sw_err_set(err, SW_E_INVALID,
                              "the number of hours, days, weeks or months must be from 0 to %d",
                              BACKUP_KEEP_MAX);
        if (n != *periods[i] && (is_new || s->last_copies_since_ns != 0))
            s->last_copies_since_ns = now_ns;
        *periods[i] = (uint32_t)n;
    }
    return 0;
}

int backup_schedule_merge(const Swarm__V1__SnapshotSchedule *old, json_t *body,
                          const char *password, int64_t now_ns, Swarm__V1__SnapshotSchedule **out,
                          struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__SnapshotSchedule *s =
        old != NULL ? pb_clone(old) : pb_new(&swarm__v1__snapshot_schedule__descriptor);
    const json_t *value;
    const char *name;

    json_object_foreach(body, name, value)
    {
        if (!is_member(name, value))
            return sw_err_set(err, SW_E_INVALID, "%.64s is unknown or has the wrong type", name);
    }
    if (old == NULL) {
        if (json_object_get(body, "Variables") == NULL)
            return sw_err_set(err, SW_E_NOT_FOUND, BACKUP_NO_SCHEDULE);
        pb_set_string(&s->cron, DEFAULT_CRON);
        s->keep = DEFAULT_KEEP;
        s->timeout_ns = DEFAULT_TIMEOUT_NS;
    }
    if (merge_key(s, body, password, err) < 0 || merge_settings(s, body, err) < 0 ||
        merge_tiers(s, body, old == NULL, now_ns, err) < 0)
        return err->code;
    if (old == NULL || old->suspended || strcmp(old->cron, s->cron) != 0 ||
        !backup_same_repository(old, s))
        s->since_ns = now_ns;
    if (s->last_copies_since_ns != 0 && !backup_same_repository(old, s))
        s->last_copies_since_ns = now_ns;
    *out = sw_steal(s);
    return 0;
}
