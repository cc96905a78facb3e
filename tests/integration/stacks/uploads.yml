# A mistake: replicas on different nodes do not see each other's uploads.
services:
  web:
    image: httpd:1
    command: [run, /uploads/index]
    environment: [RELEASE]
    volumes: [files:/uploads]
    deploy:
      replicas: 2
volumes:
  files:
