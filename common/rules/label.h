/* SPDX-License-Identifier: Apache-2.0
 * label.h - labels that clients set and that managers or nodes act on. */
#ifndef SWARM_COMMON_RULES_LABEL_H
#define SWARM_COMMON_RULES_LABEL_H

/* The name of the stack that an object or a container belongs to. */
#define SW_LABEL_STACK "com.docker.stack.namespace"
/* Each service from a stack file has it, with the image as it is written there. */
#define SW_LABEL_STACK_IMAGE "com.docker.stack.image"
/* On a service, "true" or "false": each node sends new connections to its own tasks if it has any. */
#define SW_LABEL_PREFER_LOCAL "swarm.prefer-local"

/* On a service: the address of all its published ports, or with the suffix ".8081" of that one. */
#define SW_LABEL_HOST_IP "swarm.host-ip"

#endif
