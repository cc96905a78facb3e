/* SPDX-License-Identifier: Apache-2.0
 * docker_deploy.h - tells which requests belong to one "docker stack deploy".
 *
 * Docker's client sends no stack file. It lists the services of the stack, and then creates or updates each one of its file,
 * all on one connection. Such a list gives the connection a new random number, which those requests take to the leader.
 * A request on a connection without such a list has none. Loop thread only. */
#ifndef SWARM_AGENT_API_DOCKER_DEPLOY_H
#define SWARM_AGENT_API_DOCKER_DEPLOY_H

struct http_request;

/** docker_deploy_note_list() - @req lists services. */
void docker_deploy_note_list(const struct http_request *req);
/** docker_deploy_mark() - give @req the number of its deploy in DOCKER_DEPLOY_HEADER, or else remove that header. It invalidates
 * what http_header() has returned. */
void docker_deploy_mark(struct http_request *req);

#endif
