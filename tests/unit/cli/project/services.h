/* SPDX-License-Identifier: Apache-2.0
 * services.h - services with relative mounts, from a short notation. */
#ifndef SWARM_TESTS_UNIT_CLI_PROJECT_SERVICES_H
#define SWARM_TESTS_UNIT_CLI_PROJECT_SERVICES_H

#include "cli/base/text.h"
#include "cli/project/archive.h"

/* Adds the mounts "SERVICE:SOURCE:TARGET[:ro],..." to @plan. Return: name -> {"Spec"}, for json_decref(). */
static inline json_t *add_services(struct project_plan *plan, const char *mounts)
{
    SW_CLEANUP(strv_fini) struct strv list = { 0 };
    json_t *services = json_object();

    text_split(mounts, ',', &list);
    for (size_t i = 0; i < list.n; i++) {
        SW_CLEANUP(strv_fini) struct strv words = { 0 };
        SW_CLEANUP(sw_free_ptr) char *source = NULL;
        json_t *spec, *mount;

        text_split(list.v[i], ':', &words);
        source = project_join(plan->dir, words.v[1]);
        spec = js_obj(js_obj(services, words.v[0]), "Spec");
        mount = json_pack("{s:s,s:s,s:s,s:b}", "Type", "bind", "Source", source, "Target",
                          words.v[2], "ReadOnly", words.n > 3);
        js_set_str(spec, "Name", words.v[0]);
        json_array_append_new(js_arr(spec, PROJECT_MOUNTS), mount);
        project_plan_add(plan, (struct project_mount){ spec, mount, "compose.yaml:1",
                                                       project_resolve(plan->dir, source) });
    }
    return services;
}

#endif
