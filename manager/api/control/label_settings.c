/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/label_settings.h"

#include <stdio.h>
#include <string.h>

#include "common/rules/service/cron.h"
#include "common/rules/service/depends_on.h"
#include "common/rules/service/volume.h"
#include "common/rules/settings/mistakes.h"
#include "manager/api/control/dependency_cycle.h"
#include "manager/service/scheduler/policy/affinity_names.h"
#include "manager/view/service_labels.h"
#include "proto/pb.h"

/* An unchanged label is not checked, so that an update never removes one that is stored. */
static int check_affinity(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                          const Swarm__V1__ServiceSpec *was, struct sw_err *err)
{
    const char *next = view_label(spec->annotations, SW_LABEL_AFFINITY);
    const char *stored = view_label(was != NULL ? was->annotations : NULL, SW_LABEL_AFFINITY);
    const char *follower;

    if (next == NULL || (stored != NULL && strcmp(next, stored) == 0))
        return 0;
    follower = affinity_names_follower(v, spec, spec->annotations->name);
    if (follower == NULL)
        return 0;
    return sw_err_set(err, SW_E_INVALID,
                      "label " SW_LABEL_AFFINITY
                      ": forms a cycle, because service %s has an affinity to %s",
                      follower, spec->annotations->name);
}

static void drop(Swarm__V1__Annotations *a, const char *key)
{
    size_t kept = 0;

    for (size_t i = 0; i < a->n_labels; i++) {
        if (strcmp(a->labels[i]->key, key) == 0)
            pb_free(a->labels[i]);
        else
            a->labels[kept++] = a->labels[i];
    }
    a->n_labels = kept;
}

void label_settings_drop_cycles(const struct view *v, Swarm__V1__ServiceSpec *spec,
                                const Swarm__V1__ServiceSpec *was)
{
    struct sw_err why;

    if (dependency_cycle_check(v, spec, &why) == SW_E_INVALID)
        drop(spec->annotations, SW_LABEL_DEPENDS_ON);
    if (check_affinity(v, spec, was, &why) == SW_E_INVALID)
        drop(spec->annotations, SW_LABEL_AFFINITY);
}

void label_settings_find_cycles(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                const Swarm__V1__ServiceSpec *was, struct sw_buf *lines)
{
    struct sw_err why;

    if (dependency_cycle_check(v, spec, &why) == SW_E_INVALID)
        sw_label_append(lines, SW_LABEL_DEPENDS_ON, why.msg);
    if (check_affinity(v, spec, was, &why) == SW_E_INVALID)
        sw_label_append(lines, SW_LABEL_AFFINITY, why.msg);
}

/* The level depends on the value, and only a duration raises that of the cluster. */
static int use_lost_volume(const struct view *v, const struct sw_labels *next,
                           const struct sw_labels *stored, struct txn *x, struct sw_err *err)
{
    const struct level_feature feature = {
        "the label " SW_LABEL_LOST_VOLUME,
        sw_lost_volume_level(sw_label_get(next, SW_LABEL_LOST_VOLUME)), false
    };

    if (feature.level <= sw_lost_volume_level(sw_label_get(stored, SW_LABEL_LOST_VOLUME)))
        return 0;
    return x != NULL && feature.level == SW_LEVEL_DATA ? level_use(v, &feature, x, err)
                                                       : level_check(v, &feature, err);
}

/* Releases of level 8 accept the labels and schedules of level 9 with a warning, and ignore them. A
 * cluster that still has such a manager does the same instead of refusing them. */
static bool only_warns(enum sw_level level)
{
    return level == SW_LEVEL_PLUGINS;
}

static const struct level_feature schedule_syntax = { "a schedule with \"?\" or CRON_TZ",
                                                      SW_LEVEL_PLUGINS, false };

static bool has_schedule_syntax(const struct sw_labels *l)
{
    struct sw_label_err ignored;
    struct sw_cron cron;

    return sw_cron_parse(l, &cron, &ignored) == 0 && cron.level >= schedule_syntax.level;
}

/* Earlier releases accept these values as invalid ones, so they are not refused. */
static void warn_of_volume_syntax(const struct view *v, const struct sw_labels *labels,
                                  struct sw_strs *warnings)
{
    static const struct level_feature days = { SW_LABEL_LOST_VOLUME " in days", SW_LEVEL_MOUNTS,
                                               false };
    static const struct level_feature word = { SW_LABEL_DRAIN_VOLUME "=true", SW_LEVEL_MOUNTS,
                                               false };
    const char *lost = sw_label_get(labels, SW_LABEL_LOST_VOLUME);
    const char *drain = sw_label_get(labels, SW_LABEL_DRAIN_VOLUME);
    struct sw_err why;

    if (lost != NULL && strchr(lost, 'd') != NULL &&
        sw_lost_volume_ns(lost) != SW_LOST_VOLUME_WAIT && level_check(v, &days, &why) < 0)
        sw_strs_take(
            warnings,
            sw_asprintf("label %s; an earlier leader waits without a limit, so write hours",
                        why.msg));
    if (drain != NULL && strcmp(drain, "move") != 0 && sw_drain_moves_volumes(labels) &&
        level_check(v, &word, &why) < 0)
        sw_strs_take(
            warnings,
            sw_asprintf("label %s; an earlier leader ignores it, so write \"move\"", why.msg));
}

void label_settings_warn_of_level(const struct view *v, const struct sw_labels *labels,
                                  struct sw_strs *warnings)
{
    const struct sw_labels none = service_labels(NULL);
    struct sw_err why;

    for (const struct sw_setting *s = sw_settings; s->key != NULL; s++) {
        const struct level_feature feature = { s->key, s->level, s->workers };

        if (only_warns(s->level) && sw_setting_needs_level(s, labels, &none) &&
            level_check(v, &feature, &why) < 0)
            sw_strs_take(warnings, sw_asprintf("label %s; an earlier leader ignores it", why.msg));
    }
    warn_of_volume_syntax(v, labels, warnings);
    if (has_schedule_syntax(labels) && level_check(v, &schedule_syntax, &why) < 0)
        sw_strs_take(warnings, sw_asprintf("%s; an earlier leader does not run the job", why.msg));
}

int label_settings_use(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                       const Swarm__V1__ServiceSpec *was, struct txn *x, struct sw_err *err)
{
    const struct sw_labels next = service_labels(spec);
    const struct sw_labels stored = service_labels(was);
    struct sw_err ignored;

    for (const struct sw_setting *s = sw_settings; s->key != NULL; s++) {
        char name[96];
        const struct level_feature feature = { name, s->level, s->workers };
        bool raises = x != NULL && s->level_rule == SW_LEVEL_RULE_RAISE;

        if (!sw_setting_needs_level(s, &next, &stored))
            continue;
        (void)snprintf(name, sizeof(name), "the label %.80s", s->key);
        if (only_warns(s->level) && level_check(v, &feature, &ignored) < 0)
            continue;
        if ((raises ? level_use(v, &feature, x, err) : level_check(v, &feature, err)) < 0)
            return err->code;
    }
    if (has_schedule_syntax(&next) && !has_schedule_syntax(&stored)) {
        /* Below level 8, a leader that cannot read the schedule would run the job at once. */
        static const struct level_feature suspends = { "", SW_LEVEL_DATA, false };

        if (level_check(v, &suspends, &ignored) < 0)
            return level_check(v, &schedule_syntax, err);
        if (x != NULL)
            (void)level_use(v, &schedule_syntax, x, &ignored);
    }
    return use_lost_volume(v, &next, &stored, x, err);
}
