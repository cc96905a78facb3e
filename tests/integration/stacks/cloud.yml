# An application, a worker and cron from one image, which all write to one volume.
x-app: &app
  image: cms:1
  environment: [RELEASE]
  volumes: [html:/var/www/html]
services:
  app: *app
  worker:
    <<: *app
    command: [run, /var/www/html/queue]
  cron:
    <<: *app
    command: [run, /var/www/html/cron.lock]
volumes:
  html:
