/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/settings/warnings.h"

#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/strs.h"
#include "common/rules/settings/spelling.h"
#include "common/rules/shown_text.h"

#define TEXT_MAX 1024 /* bytes */

struct report {
    sw_label_warn *warn;
    void *arg;
    struct sw_strs *texts; /* so far; all labels of an invalid group give the same one */
};

static void report(const struct report *r, const char *key, const char *problem, const char *rest)
{
    char text[TEXT_MAX];

    (void)snprintf(text, sizeof(text), "%.600s; %.300s", problem, rest);
    sw_shown_text(text, sizeof(text));
    if (sw_strs_has(r->texts, text))
        return;
    sw_strs_add(r->texts, text);
    r->warn(r->arg, key, text);
}

static void check_value(const struct report *r, const struct sw_labels *l, struct sw_label label,
                        enum sw_setting_place place)
{
    const struct sw_setting *s = sw_setting_find(label.key);
    struct sw_label_err e;

    if (s != NULL && (s->places & place) != 0 && sw_setting_check(l, label, &e) < 0)
        report(r, sw_label_get(l, e.key) != NULL ? e.key : label.key, e.err.msg,
               sw_setting_if_invalid(s));
}

static void check_key(const struct report *r, const char *key, enum sw_setting_place place)
{
    const struct sw_setting *exact = sw_setting_find(key);
    const char *suffix = "";
    const struct sw_setting *s = exact != NULL ? exact : sw_setting_resembling(key, &suffix);
    bool misplaced = s != NULL && (s->places & place) == 0 && !s->internal;
    SW_CLEANUP(sw_buf_fini) struct sw_buf advice = SW_BUF_INIT;
    char problem[128];

    if ((exact != NULL && !misplaced) ||
        (s == NULL && strncmp(key, SW_SETTING_PREFIX, strlen(SW_SETTING_PREFIX)) != 0))
        return;
    (void)snprintf(problem, sizeof(problem), "label \"%.80s\" %s", key,
                   exact != NULL ? "has no effect here" : "is an unknown setting");
    if (s == NULL)
        sw_buf_puts(&advice, "it is stored and has no effect");
    else if (exact == NULL)
        sw_buf_printf(&advice, "did you mean \"%.*s%.80s\"?", (int)strcspn(s->key, "*"), s->key,
                      suffix);
    if (misplaced)
        sw_buf_printf(
            &advice, "%s must be a %s label%s, not a %s label", exact != NULL ? "it" : " That",
            sw_setting_place_name(s->places),
            (s->places & SW_ON_SERVICE) != 0 ? " (--label, or deploy.labels in a stack file)" : "",
            sw_setting_place_name(place));
    report(r, key, problem, sw_buf_str(&advice));
}

void sw_labels_warn(const struct sw_labels *l, enum sw_setting_place place, sw_label_warn *warn,
                    void *arg)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs texts = { 0 };
    const struct report r = { warn, arg, &texts };

    for (size_t i = 0; i < l->n && texts.n < SW_LABEL_WARNINGS_MAX; i++)
        check_value(&r, l, l->at(l->source, i), place);
    for (size_t i = 0; i < l->n && texts.n < SW_LABEL_WARNINGS_MAX; i++)
        check_key(&r, l->at(l->source, i).key, place);
}
