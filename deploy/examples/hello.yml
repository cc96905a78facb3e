version: "3.8"

services:
  web:
    image: web:1
    ports:
      - "8081:80"
    networks:
      - hello
    deploy:
      replicas: 4
      labels:
        swarm.route: hello.test
      update_config:
        parallelism: 2
        order: start-first
        monitor: 1s
      resources:
        limits:
          cpus: "0.5"
          memory: 50M

  redis:
    image: redis:7
    networks:
      - hello
    deploy:
      placement:
        constraints: [node.role == manager]
      resources:
        limits:
          memory: 128M

networks:
  hello:
