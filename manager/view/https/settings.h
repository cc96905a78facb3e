/* SPDX-License-Identifier: Apache-2.0
 * settings.h - whether HTTPS is enabled, and which service and nodes serve it. Pure.
 *
 * Returned pointers are borrowed from the view. */
#ifndef SWARM_MANAGER_VIEW_HTTPS_SETTINGS_H
#define SWARM_MANAGER_VIEW_HTTPS_SETTINGS_H

#include "manager/view/view.h"

/** https_settings() - NULL unless HTTPS is enabled. */
const Swarm__V1__HttpsSettings *https_settings(const struct view *v);
/** https_node_qualifies() - true if @n may run the proxy and get private keys: it is a manager or has
 * the label swarm.https=true, and its build supports HTTPS. */
bool https_node_qualifies(const Swarm__V1__Node *n);
/** https_is_proxy() - true for the specification of the built-in service. @spec may be NULL. */
bool https_is_proxy(const Swarm__V1__ServiceSpec *spec);
/** https_proxy_service() - the built-in service, or NULL. A user's service of that name is not it. */
const struct view_service *https_proxy_service(const struct view *v);

#endif
