/* SPDX-License-Identifier: Apache-2.0
 * project_labels.h - what "swarm deploy" adds to a service so that it behaves as on a single host. */
#ifndef SWARM_COMMON_RULES_SERVICE_PROJECT_LABELS_H
#define SWARM_COMMON_RULES_SERVICE_PROJECT_LABELS_H

/* The names of local volumes, separated by commas. The service need not mount all of them. */
#define SW_LABEL_VOLUME_GROUP "swarm.volume-group"

/* In place of the address of an extra host, it stands for the container's own addresses. */
#define SW_HOST_SELF "self"

#endif
