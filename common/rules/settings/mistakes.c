/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/settings/mistakes.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/strs.h"
#include "common/base/text.h"
#include "common/rules/service/cron.h"
#include "common/rules/settings/spelling.h"
#include "common/rules/shown_text.h"

/* The keys of crazy-max/swarm-cronjob and of several autoscalers. AMEST/swarm-autoscaler shares two keys
 * with ours, and is enabled by the label swarm.autoscale. */
static bool is_of_other_tool(const struct sw_labels *l, const char *key)
{
    static const char autoscale[] = SW_SETTING_PREFIX "autoscale";

    return sw_text_starts(key, SW_SETTING_PREFIX "cronjob.") ||
           sw_text_starts(key, SW_SETTING_PREFIX "autoscaler") ||
           (sw_text_starts(key, autoscale) && sw_label_get(l, autoscale) != NULL);
}

/* Return: the setting that the unknown @label clearly means, or NULL. Other letters than the
 * setting's count as a typing error only if the value fits too, unlike that of "swarm.id=3". */
static const struct sw_setting *meant_by(struct sw_label label, unsigned places,
                                         const char **suffix)
{
    const struct sw_setting *s = sw_setting_resembling(label.key, suffix);
    SW_CLEANUP(sw_free_ptr) char *key = NULL;
    struct sw_label_err ignored;
    struct sw_labels alone;

    /* With a key such as swarm.cron.schedule, the job would run at once. */
    if (s == NULL && sw_text_starts(label.key, SW_CRON "."))
        s = sw_setting_find(SW_CRON);
    if (s == NULL || (s->places & places) == 0)
        return NULL;
    key = sw_asprintf("%.*s%s", (int)strcspn(s->key, "*"), s->key, *suffix);
    if (sw_spelling_distance(key, label.key) == 0 || strpbrk(label.key, ":=") != NULL)
        return s;
    label.key = key;
    alone = sw_labels_of_array("", SW_SERVICE_REPLICATED, &label, 1);
    return sw_setting_check_value(&alone, label, &ignored) == 0 ? s : NULL;
}

static bool find_mistake(const struct sw_labels *l, struct sw_label label,
                         enum sw_setting_place place, struct sw_label_err *e)
{
    const struct sw_setting *exact = sw_setting_find(label.key);
    const char *suffix = "";
    const struct sw_setting *s =
        exact != NULL
            ? exact
            : meant_by(label, place | (place == SW_ON_CONTAINER ? SW_ON_SERVICE : 0), &suffix);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    if (s == NULL || s->internal || is_of_other_tool(l, label.key))
        return false;
    if (exact != NULL && (s->places & place) != 0)
        return sw_setting_check(l, label, e) < 0;
    if (exact == NULL)
        sw_buf_printf(&text, "did you mean \"%.*s%.80s\"?", (int)strcspn(s->key, "*"), s->key,
                      suffix);
    if ((s->places & place) == 0)
        sw_buf_printf(
            &text, "%smust be a %s label%s, not a %s label", exact != NULL ? "" : " That ",
            sw_setting_place_name(s->places),
            (s->places & SW_ON_SERVICE) != 0 ? " (--label, or deploy.labels in a stack file)" : "",
            sw_setting_place_name(place));
    return sw_label_fail(e, label.key, "%s", sw_buf_str(&text)) < 0;
}

static bool has_mistake(const struct sw_labels *l, struct sw_label label,
                        enum sw_setting_place place, const char *text)
{
    const char *value = l != NULL ? sw_label_get(l, label.key) : NULL;
    struct sw_label_err e;

    return value != NULL && strcmp(value, label.value) == 0 && find_mistake(l, label, place, &e) &&
           strcmp(e.err.msg, text) == 0;
}

void sw_labels_check(const struct sw_labels *l, enum sw_setting_place place,
                     const struct sw_label_check *c)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs texts = { 0 };

    for (size_t i = 0; i < l->n && texts.n < SW_LABEL_WARNINGS_MAX; i++) {
        const struct sw_label label = l->at(l->source, i);
        struct sw_label_err e;

        if (!find_mistake(l, label, place, &e) || has_mistake(c->stored, label, place, e.err.msg) ||
            has_mistake(c->parent, label, place, e.err.msg))
            continue;
        sw_shown_text(e.err.msg, sizeof(e.err.msg));
        if (sw_strs_has(&texts, e.err.msg))
            continue;
        sw_strs_add(&texts, e.err.msg);
        c->report(c->arg, sw_label_get(l, e.key) != NULL ? e.key : label.key, e.err.msg);
    }
}

void sw_label_append(void *lines, const char *key, const char *text)
{
    struct sw_buf *b = lines;

    (void)key;
    sw_buf_printf(b, "%s%s", b->len > 0 ? "\n" : "", text);
}
