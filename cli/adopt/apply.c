/* SPDX-License-Identifier: Apache-2.0
 * apply.c - print a migration plan and carry it out. */
#include <string.h>

#include "cli/adopt/item.h"
#include "cli/render/escape.h"
#include "cli/render/tabs.h"

/* Returns the text for the PLAN column. */
static const char *plan_text(const struct item *it)
{
    if (it->step == STEP_FAILED)
        return "can't be adopted: ";
    if (it->step == STEP_NONE)
        return "keep the existing one";
    if (it->kind == &kind_volume && it->draft != NULL)
        return it->step == STEP_DRAFT ? "replace the earlier copy; Docker still writes to it"
                                      : "replace the earlier copy";
    if (it->step == STEP_FINAL)
        return it->runs ? "copy and start" : "copy";
    if (it->kind == &kind_volume)
        return "copy; Docker still writes to it";
    return it->active ? "prepare; it still runs in Docker" : "prepare";
}

/* Anonymous volumes and untagged images are named by their ID, which is shown truncated. */
static int name_width(const struct item *it)
{
    return translate_is_id(it->name) ? 12 : (int)strlen(it->name);
}

void adopt_show(const struct adopt *a)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf rows = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf table = SW_BUF_INIT;

    sw_buf_puts(&rows, "KIND\tNAME\tPLAN\n");
    for (size_t i = 0; i < a->n_order; i++) {
        const struct item *it = a->order[i];

        sw_buf_printf(&rows, "%s\t%.*s\t%s%s\n", it->kind->name, name_width(it), it->name,
                      plan_text(it), it->why != NULL ? it->why : "");
    }
    tabs_align(&table, sw_buf_str(&rows), TABS_MIN, TABS_PAD);
    escape_printf(stdout, "%s\n", sw_buf_str(&table));
    for (size_t i = 0; i < a->notes.n; i++)
        escape_printf(stdout, "%s\n%s", a->notes.v[i], i + 1 == a->notes.n ? "\n" : "");
}

static bool needs_stop(const struct item *it)
{
    return it->step == STEP_DRAFT && it->active && it->kind->stop != NULL;
}

struct adopt_count adopt_count(const struct adopt *a)
{
    struct adopt_count n = { 0 };

    for (size_t i = 0; i < a->n_order; i++) {
        n.final += a->order[i]->step == STEP_FINAL;
        n.drafts += a->order[i]->step == STEP_DRAFT;
        n.failed += a->order[i]->step == STEP_FAILED;
        n.active += needs_stop(a->order[i]);
    }
    return n;
}

static void print_step(const char *doing, const struct item *it)
{
    printf("%s %s %.*s\n", doing, it->kind->name, name_width(it), it->name);
    (void)fflush(stdout);
}

void adopt_apply(struct adopt *a)
{
    for (size_t i = 0; i < a->n_order; i++) {
        struct item *it = a->order[i];
        struct sw_err err;

        if ((it->step == STEP_FINAL || it->step == STEP_DRAFT) && item_check_needs(it)) {
            print_step(it->step == STEP_DRAFT ? "Preparing" : "Adopting", it);
            if (it->kind->make(a, it, &err) < 0)
                item_fail(it, cli_strdup(err.msg));
        }
        if (it->step == STEP_FAILED)
            escape_printf(stderr, "%s %s is not adopted: %s\n", it->kind->name, it->name, it->why);
    }
}

int adopt_stop(struct adopt *a, struct sw_err *err)
{
    /* Reverse dependency order: an object is stopped before those that it depends on. */
    for (size_t i = a->n_order; i-- > 0;) {
        struct item *it = a->order[i];

        if (!needs_stop(it))
            continue;
        print_step("Stopping Docker's", it);
        if (it->kind->stop(a, it, err) < 0)
            return sw_err_wrap(err, "stop %s %s", it->kind->name, it->name);
    }
    return 0;
}
