/* SPDX-License-Identifier: Apache-2.0
 * project_labels.h - what "swarm deploy" adds to a service so that it behaves as on a single host. */
#ifndef SWARM_COMMON_RULES_SERVICE_PROJECT_LABELS_H
#define SWARM_COMMON_RULES_SERVICE_PROJECT_LABELS_H

#include <stdint.h>

/* Restarts, DNS names and reachability before health follow Compose; see manager/view/stack/compose.h. It is a label
 * because a change of the task template would replace the tasks of the stacks that are deployed. */
#define SW_LABEL_COMPOSE "swarm.compose"

/* The owner of the project's directory. Many images start as root and then change to that user. */
#define SW_LABEL_FILES_OWNER "swarm.files-owner"

/** sw_files_owner_parse() - parse "UID:GID". Return: false if @text is NULL or malformed. */
bool sw_files_owner_parse(const char *text, uint32_t *uid, uint32_t *gid);

/* The names of local volumes, separated by commas. The service need not mount all of them. */
#define SW_LABEL_VOLUME_GROUP "swarm.volume-group"

/* A node that cannot grant a ulimit lowers it instead of rejecting the task. */
#define SW_LABEL_CLAMP_ULIMITS "swarm.clamp-ulimits"

/* If false, a task that a shutdown of its node has interrupted fails instead of starting again. */
#define SW_LABEL_AFTER_REBOOT "swarm.resume-after-reboot"

/* The order start-first is not the user's choice. The client cannot know the VOLUMEs of an image, so the leader
 * stops a task that has one first. */
#define SW_LABEL_DEFAULT_ORDER "swarm.default-order"

/* How long a task without a health check may take to listen on the ports of the one that it replaces. */
#define SW_LABEL_LISTEN_TIMEOUT "swarm.listen-timeout"
/* The TCP ports of the key "expose", separated by commas. Each may be a range such as 8000-8010. */
#define SW_LABEL_EXPOSE "swarm.expose"

/* What the image of a built service was made from; see cli/deploy/build/reuse.c. */
#define SW_LABEL_BUILD "swarm.build"
/* The image is the project's own, although no deploy has built it; see manager/stack/downgrade.h. */
#define SW_LABEL_OWN_IMAGE "swarm.own-image"
/* The digest that the image's tag had in the cluster when a deploy took the registry's image instead. */
#define SW_LABEL_SKIPPED_IMAGE "swarm.skipped-image"

/* In place of the address of an extra host, it stands for the container's own addresses. */
#define SW_HOST_SELF "self"

#endif
