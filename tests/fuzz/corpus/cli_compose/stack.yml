version: "3.8"
x-base: &base
  image: "web:${A:-1}"
  environment: {MODE: "${B-prod}", LEVEL: 3}
services:
  web:
    <<: *base
    command: sh -c 'echo "$$HOME"'
    env_file: a.env
    ports: ["8080-8081:80-81/udp", {target: 90, published: 9090, mode: host}]
    networks: {back: {aliases: [w]}}
    volumes: ["data:/data:ro", {type: tmpfs, target: /t, tmpfs: {size: 1000}}]
    secrets: [{source: key, target: k, mode: 0440}]
    configs: [page]
    healthcheck: {test: "true", interval: 5s, retries: 3}
    ulimits: {nofile: {soft: 1, hard: 2}}
    extra_hosts: ["h:192.0.2.1"]
    deploy:
      replicas: 2
      update_config: {parallelism: 1, delay: 1s, order: start-first}
      restart_policy: {condition: on-failure, max_attempts: 3}
      resources: {limits: {cpus: "0.5", memory: 64M}}
      placement: {constraints: ["node.role == manager"]}
networks:
  back: {attachable: true, ipam: {config: [{subnet: 10.1.0.0/24}]}}
volumes:
  data:
secrets:
  key: {external: true}
configs:
  page: {content: text}
