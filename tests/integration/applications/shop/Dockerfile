FROM python:3.11-slim
ENV DJANGO_SETTINGS_MODULE=shop.settings PYTHONUNBUFFERED=1
WORKDIR /app
COPY . .
USER nobody
CMD ["gunicorn", "--bind", "0.0.0.0:8000", "django.core.wsgi:get_wsgi_application()"]
