/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/https/settings.h"

#include <string.h>

#include "common/rules/route.h"
#include "common/rules/settings/settings.h"

const Swarm__V1__HttpsSettings *https_settings(const struct view *v)
{
    const Swarm__V1__Cluster *c = view_cluster(v);

    return c != NULL && c->https != NULL && c->https->enabled ? c->https : NULL;
}

/* Engine labels do not count, because a node sets them itself. */
bool https_node_qualifies(const Swarm__V1__Node *n)
{
    const char *label = view_label(view_annotations(VIEW_NODE, n), SW_LABEL_HTTPS);

    return n->role == SWARM__V1__NODE_ROLE__MANAGER || sw_setting_value(SW_LABEL_HTTPS, label) != 0;
}

bool https_is_proxy(const Swarm__V1__ServiceSpec *spec)
{
    return spec != NULL && spec->task != NULL && strcmp(spec->task->runtime, SW_PROXY_RUNTIME) == 0;
}

const struct view_service *https_proxy_service(const struct view *v)
{
    const struct view_service *s = view_service_by_name(v, SW_PROXY_SERVICE);

    return s != NULL && https_is_proxy(s->s->spec) ? s : NULL;
}
