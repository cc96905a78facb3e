/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/diagnose/vxlan.h"

#include "agent/net/kernel/vxlan_probe.h"

static int run_probe(void *data, struct sw_err *err)
{
    (void)err;
    vxlan_probe_run(data);
    return 0;
}

static void free_probe(void *data)
{
    vxlan_probe_free(data);
}

int vxlan_start(struct sw_work **out, struct uv_loop_s *loop, struct vxlan_probe *probe,
                void (*done)(void *arg, void *data, const struct sw_err *err), void *arg,
                struct sw_err *err)
{
    const struct sw_work_ops job = { .work = run_probe,
                                     .done = done,
                                     .free = free_probe,
                                     .data = probe,
                                     .arg = arg,
                                     .what = "probe the unencrypted networks" };

    if (sw_work_start(out, loop, &job, err) == 0)
        return 0;
    vxlan_probe_free(probe);
    return err->code;
}

json_t *vxlan_json(const void *data)
{
    const struct vxlan_probe *p = data;
    json_t *paths = json_array();

    for (size_t i = 0; i < p->n_peers; i++)
        (void)json_array_append_new(paths,
                                    json_pack("{s:I,s:b}", "Key", (json_int_t)p->peers[i].node,
                                              "Answered", p->peers[i].answered));
    return json_pack("{s:o}", "Paths", paths);
}
