/* SPDX-License-Identifier: Apache-2.0
 * certificate.h - commit the changes of manager/https/certs/commands.h. */
#ifndef SWARM_MANAGER_API_CONTROL_HTTPS_CERTIFICATE_H
#define SWARM_MANAGER_API_CONTROL_HTTPS_CERTIFICATE_H

#include "manager/api/control/control.h"
#include "swarm/v1/certificate.pb-c.h"

enum control_certificate_action {
    CONTROL_CERTIFICATE_ADD,
    CONTROL_CERTIFICATE_REMOVE,
    CONTROL_CERTIFICATE_RENEW,
    CONTROL_CERTIFICATE_ROTATE_CA,
};

struct control_certificate { /* all copied */
    enum control_certificate_action action;
    const char *name;                  /* for REMOVE and RENEW, in any case */
    const Swarm__V1__TlsKeyPair *pair; /* for ADD */
};

/** control_certificate() - make the change, again if it loses a race with the planner.
 * Return: 0, and @done will run; the errors of commands.h. */
[[nodiscard]] int control_certificate(struct control *c, const struct control_certificate *change,
                                      control_done *done, void *arg, struct sw_err *err);

#endif
