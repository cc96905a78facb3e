/* SPDX-License-Identifier: Apache-2.0
 * protocol.h - how swarmd runs swarm-acme.
 *
 * Standard input is a memfd with an AcmeRequest. The program writes an AcmeReply to a second memfd and
 * exits with 0, even if the step has failed. Keys thus appear in no file, argument or variable. */
#ifndef SWARM_AGENT_HTTPS_ACME_PROTOCOL_H
#define SWARM_AGENT_HTTPS_ACME_PROTOCOL_H

#define ACME_REPLY_FD          3
#define ACME_REQUEST_MAX_BYTES (1024 * 1024)
#define ACME_REPLY_MAX_BYTES   (64 * 1024)

#endif
