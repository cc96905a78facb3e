/* SPDX-License-Identifier: Apache-2.0
 * remember.c - add the origin of a deploy and the names of its values to what the stack remembers. */
#include "cli/deploy/plan/plan.h"
#include "cli/deploy/read/values.h"

static void remember_stack_file(struct deploy_plan *p)
{
    const struct deploy_source *s = p->source;

    js_del(p->inputs, "StackFile");
    if (s->stack_file != nullptr)
        js_set_str(p->inputs, "StackFile", s->stack_file);
    else if (js_array_has(js_get(s->project.inputs, "Files"), "-"))
        js_set_str(p->inputs, "StackFile", "-");
}

void plan_remember(struct deploy_plan *p, const struct deploy_origin *origin)
{
    const json_t *record = p->cluster->record;
    size_t n_omitted;

    if (origin->project == nullptr)
        return;
    /* "stack deploy" leaves the options of "swarm deploy" as they are. */
    if (p->inputs == nullptr)
        p->inputs = json_deep_copy(js_get(record, "Inputs"));
    if (p->inputs == nullptr)
        p->inputs = json_object();
    js_set(p->inputs, "Project", json_incref(origin->project));
    remember_stack_file(p);
    js_del(p->inputs, "Ancestry");
    if (origin->ancestry != nullptr)
        js_set(p->inputs, "Ancestry", json_incref(origin->ancestry));
    js_set(p->inputs, "Values", values_remember(record, p->source->uses, &n_omitted));
    if (n_omitted > 0)
        strv_take(&p->warnings,
                  cli_printf("the stack has no room for the names of %zu variables and secrets, so "
                             "a deploy without their values will not be refused",
                             n_omitted));
}
