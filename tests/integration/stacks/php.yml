# A web server beside PHP. It only reads the volume and its configuration, but neither is mounted read-only.
services:
  php:
    image: cms:1
    environment: [RELEASE]
    volumes: [html:/var/www/html]
  web:
    image: httpd:1
    environment: [RELEASE]
    volumes: [html:/var/www/html, ./site.conf:/etc/site.conf]
volumes:
  html:
