/* SPDX-License-Identifier: Apache-2.0
 * json.c - the Volume object of Docker's API, for the inspect() of each driver. */
#include "agent/volume/volume_priv.h"
#include "common/base/time.h"
#include "common/json/codec.h"

json_t *volume_labels_json(Swarm__V1__Label *const *labels, size_t n)
{
    return n > 0 ? codec_labels(n, (void *const *)labels) : json_null();
}

json_t *volume_time_json(int64_t ns)
{
    char text[SW_RFC3339_MAX];

    sw_rfc3339(ns / SW_NS_PER_S * SW_NS_PER_S, text);
    return json_string(text);
}

json_t *volume_json(const struct volume *v, const struct volume_json_fields *f)
{
    const struct volume_info info = v->driver->describe(v);

    return json_pack("{s:o*, s:s, s:o, s:s, s:s, s:o, s:s, s:o*}", "CreatedAt", f->created,
                     "Driver", info.driver, "Labels",
                     volume_labels_json(info.labels, info.n_labels), "Mountpoint", f->mountpoint,
                     "Name", v->name, "Options", f->options, "Scope",
                     f->global ? "global" : "local", "Status", f->status);
}
