/* SPDX-License-Identifier: Apache-2.0
 * settings.h - enable, configure and disable HTTPS. The rules of control.h apply. */
#ifndef SWARM_MANAGER_API_CONTROL_HTTPS_SETTINGS_H
#define SWARM_MANAGER_API_CONTROL_HTTPS_SETTINGS_H

#include "manager/api/control/control.h"

/** control_https_set() - replace the settings with @next (owned), and create, update or remove the
 * proxy's service in the same transaction. It fails with SW_E_SEQUENCE if another request changes
 * the settings meanwhile, and like a service's creation if a port is taken. */
[[nodiscard]] int control_https_set(struct control *c, Swarm__V1__HttpsSettings *next,
                                    control_done *done, void *arg, struct sw_err *err);

/** control_https_resize() - add an update of the proxy's service to @x if it is too small for
 * @n_backends. */
void control_https_resize(const struct view *v, size_t n_backends, struct txn *x);
/** control_https_attach() - add an update of @s to @x if it got its route labels before HTTPS was
 * enabled, so that its tasks are replaced by ones on the ingress network. */
void control_https_attach(const struct view *v, const struct view_service *s, struct txn *x);

#endif
