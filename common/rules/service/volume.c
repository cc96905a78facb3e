/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/service/volume.h"

#include <string.h>
#include <strings.h>

#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/rules/service/backup_mount.h"
#include "common/rules/service/container_path.h"

#define DAY_NS      (SW_NS_PER_S * 86400)
#define LOST_MAX_NS (DAY_NS * 366)

/* The label's further choices, and its absence. All are SW_MOUNT_DATA. */
enum : int64_t { MOUNT_BACKUP = SW_MOUNT_SHARED + 1, MOUNT_IMAGE, MOUNT_UNDECLARED };

/* Go's syntax, which has no days. */
static bool parse_hours(const char *value, int64_t *ns)
{
    return sw_duration_parse(value, ns) && *ns >= 0 && *ns <= LOST_MAX_NS;
}

/* "2d" or "1d12h". A day has 24 hours. */
static bool parse_days(const char *value, int64_t *ns)
{
    const size_t digits = strspn(value, "0123456789");
    int64_t rest = 0;

    if (digits == 0 || digits > 3 || value[digits] != 'd')
        return false;
    if (value[digits + 1] != '\0' && !parse_hours(&value[digits + 1], &rest))
        return false;
    *ns = sw_int_or(value, 0) * DAY_NS + rest;
    return *ns <= LOST_MAX_NS;
}

int sw_lost_volume_check(const struct sw_labels *l, struct sw_label label, struct sw_label_err *e)
{
    (void)l;
    if (sw_lost_volume_ns(label.value) != SW_LOST_VOLUME_WAIT ||
        strcasecmp(label.value, "wait") == 0)
        return 0;
    return sw_label_fail(
        e, label.key,
        "must be new or wait, not \"%.64s\" (or a duration such as 30m or 2d, up to 366d)",
        label.value);
}

int64_t sw_lost_volume_ns(const char *value)
{
    int64_t ns;

    if (value == NULL)
        value = sw_setting_find(SW_LABEL_LOST_VOLUME)->default_value;
    if (strcasecmp(value, "new") == 0)
        return 0;
    return parse_hours(value, &ns) || parse_days(value, &ns) ? ns : SW_LOST_VOLUME_WAIT;
}

static int parse(const struct sw_labels *l, bool *moves, struct sw_label_err *e)
{
    int64_t choice = 0;

    *moves = false;
    if (sw_setting_read(l, SW_LABEL_DRAIN_VOLUME, &choice, e) < 0)
        return SW_E_INVALID;
    if (choice == 0)
        return 0;
    if (l->mode != SW_SERVICE_REPLICATED)
        return sw_label_fail(e, SW_LABEL_DRAIN_VOLUME, "applies only to replicated services");
    if (!sw_setting_value(SW_LABEL_FOLLOW_VOLUME, sw_label_get(l, SW_LABEL_FOLLOW_VOLUME)))
        return sw_label_fail(e, SW_LABEL_DRAIN_VOLUME,
                             "conflicts with " SW_LABEL_FOLLOW_VOLUME "=false");
    *moves = true;
    return 0;
}

int sw_drain_volume_check(const struct sw_labels *l, struct sw_label label, struct sw_label_err *e)
{
    bool moves;

    (void)label;
    return parse(l, &moves, e);
}

bool sw_drain_moves_volumes(const struct sw_labels *l)
{
    struct sw_label_err e;
    bool moves;

    return parse(l, &moves, &e) == 0 && moves;
}

static size_t path_len(const char *path)
{
    size_t len = strlen(path);

    while (len > 1 && path[len - 1] == '/')
        len--;
    return len;
}

bool sw_mount_label_is_for(const char *key, const char *target)
{
    const size_t prefix = strlen(SW_LABEL_MOUNT);
    const size_t len = path_len(target);

    return strncmp(key, SW_LABEL_MOUNT, prefix) == 0 && path_len(key + prefix) == len &&
           memcmp(key + prefix, target, len) == 0;
}

static int64_t mount_choice(const struct sw_labels *l, const char *target)
{
    for (size_t i = 0; i < l->n; i++) {
        struct sw_label label = l->at(l->source, i);

        if (sw_mount_label_is_for(label.key, target))
            return sw_setting_value(label.key, label.value);
    }
    return MOUNT_UNDECLARED;
}

enum sw_mount_use sw_mount_use(const struct sw_labels *l, const char *target)
{
    const int64_t choice = mount_choice(l, target);

    return choice >= MOUNT_BACKUP ? SW_MOUNT_DATA : (enum sw_mount_use)choice;
}

bool sw_mount_is_data(const struct sw_labels *l, const char *target)
{
    const int64_t choice = mount_choice(l, target);

    return choice == MOUNT_UNDECLARED ? !sw_container_path_contains("/var/log", target)
                                      : choice != SW_MOUNT_DISPOSABLE;
}

bool sw_unnamed_mount_is_data(const struct sw_labels *l, const char *target)
{
    const int64_t choice = mount_choice(l, target);

    return choice == MOUNT_UNDECLARED ? !sw_container_path_is_temporary(target)
                                      : choice != SW_MOUNT_DISPOSABLE;
}

bool sw_mount_is_declared_data(const struct sw_labels *l, const char *target)
{
    const int64_t choice = mount_choice(l, target);

    return choice == SW_MOUNT_DATA || choice == SW_MOUNT_SHARED || choice == MOUNT_BACKUP;
}

bool sw_mount_follows_image(const struct sw_labels *l, const char *target)
{
    return mount_choice(l, target) == MOUNT_IMAGE;
}

bool sw_mount_is_node_modules(const char *target)
{
    static constexpr char name[] = "/node_modules";
    constexpr size_t n = sizeof(name) - 1;
    const size_t len = path_len(target);

    return len >= n && memcmp(target + len - n, name, n) == 0;
}

bool sw_mount_asks_for_backup(const struct sw_labels *l, const char *target)
{
    return mount_choice(l, target) == MOUNT_BACKUP;
}

int sw_mount_label_check(const struct sw_labels *l, struct sw_label label, struct sw_label_err *e)
{
    (void)l;
    if (label.key[strlen(SW_LABEL_MOUNT)] == '/')
        return 0;
    return sw_label_fail(e, label.key,
                         "must end with a path in the container, as in " SW_LABEL_MOUNT "/cache");
}

int sw_volume_default_check(struct sw_label label, struct sw_label_err *e)
{
    const struct sw_labels l = sw_labels_of_array(NULL, SW_SERVICE_REPLICATED, &label, 1);

    return sw_setting_check(&l, label, e);
}
