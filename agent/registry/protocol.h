/* SPDX-License-Identifier: Apache-2.0
 * protocol.h - what swarmd tells swarm-registry, and what it gets back.
 *
 * All messages are JSON on sockets (SOCK_SEQPACKET). The first on the program's standard input says
 * which registry it is about:
 *
 *   {"registry": "localhost:5000", "config": "/etc/docker", "mirrors": ["http://.."],
 *    "insecure": ["10.0.0.0/8"], "auth": {"username": .., "password": .., "identitytoken": ..,
 *    "registrytoken": ..}}
 *
 * Or that it is about none: {"config": .., "web": address, "clone": folder for a repository}
 *
 * Each later one brings a descriptor, a lane: orders on it are done one after the other, those of
 * several lanes side by side. With an order comes the pipe for its report, and for an upload the
 * file as well:
 *
 *   {"do": "manifest", "repo": "library/web", "what": "1.2" or a digest, "pass": ..}
 *   {"do": "tags", "repo": ..}
 *   {"do": "blob", "repo": .., "what": digest, "size": bytes, "from": offset, "pass": ..}
 *   {"do": "login"}
 *   {"do": "search", "what": a part of names, "size": at most}: objects of /v1/search, each with a 0 behind
 *   {"do": "has", "repo": .., "what": digest, "pass": ..}
 *   {"do": "upload", "repo": .., "what": digest, "size": bytes, "mount": repository or "", "pass": ..}
 *   {"do": "copy", "repo": .., "what": digest of a manifest, "from": repository or "", "pass": ..}
 *   {"do": "put", "repo": .., "what": tag or digest, "type": media type, "size": bytes, "pass": ..}
 *   {"do": "get", "what": address}
 *   {"do": "clone", "what": address, "repo": branch, tag, commit or ""}
 *
 * A report is frames (agent/unpack/frame.h): ALIVE, DATA (of an upload: the bytes sent so far, in
 * decimal), then DONE with an object, or ERROR with an enum sw_err_code in decimal, a space and the
 * message. A zero byte and the registry's own error code (MANIFEST_UNKNOWN) may follow the message.
 * DONE's "pass" spares other lanes what this one has found out: where the registry answers, and the
 * token it wants. */
#ifndef SWARM_AGENT_REGISTRY_PROTOCOL_H
#define SWARM_AGENT_REGISTRY_PROTOCOL_H

#define REGISTRY_REQUEST_MAX 65536u /* bytes of a message */
#define REGISTRY_CHANNELS    4u     /* at most */

#define REGISTRY_ALIVE_MS   5000  /* at least one frame in this time */
#define REGISTRY_SILENCE_MS 90000 /* after that swarmd gives the program up */

#endif
