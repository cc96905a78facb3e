name: shop
services:
  base: {image: "web:${A:?missing}", profiles: [never], mem_limit: 64m}
  web:
    extends: base
    profiles: !reset []
    build: {context: ., args: {WORD: "${B:+set}"}}
    command: [sleep, "9"]
    ports: ["127.0.0.1:8100-8104:80", {target: 81, published: "8200"}]
    volumes: ["data:/data:ro", "./here:/here", {type: tmpfs, target: /t}]
    networks: {one: {ipv4_address: 10.1.0.9, aliases: [w]}}
    depends_on: {db: {condition: service_healthy}}
    restart: on-failure:2
    sysctls: {net.core.somaxconn: 9}
    devices: ["/dev/null:/dev/x:r"]
    configs: [page]
  db:
    image: db:1
    healthcheck: {test: [CMD, "true"], interval: 200ms}
    logging: {driver: local, options: {max-size: 1m}}
networks:
  one: {ipam: {config: [{subnet: 10.1.0.0/24}]}}
volumes:
  data: {}
configs:
  page: {content: text}
