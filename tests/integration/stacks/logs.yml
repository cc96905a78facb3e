# A stateless web server with a folder for its logs.
services:
  web:
    image: httpd:1
    command: [run, /var/log/httpd/access.log]
    environment: [RELEASE]
    volumes: [./logs:/var/log/httpd]
    deploy:
      replicas: 2
